//go:build e2e

package compat

import (
	"context"
	"errors"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// retiredKeys retires the keys between two records. This tree restores both, opens the escrow with the new shares, keeps new data out of
// the retired repository, and retires the keys again.
func (c *storedNetwork) retiredKeys() func() {
	before := c.register("before retiring")
	shares := c.retire()
	after := c.register("after retiring")

	return func() {
		c.restored(before, "before retiring")
		c.restored(after, "after retiring")

		c.present(shares)
		c.run(c.home, nil, "escrow", "try")

		retired, inUse := c.repositoryOf(before), c.repositoryOf(after)
		if got := c.repositoryOf(c.register("after upgrading")); got == retired || got != inUse {
			c.t.Errorf("a new record is in %q; want %q, which replaced %q", got, inUse, retired)
		}

		c.retire()
		if got := c.repositoryOf(c.register("after retiring again")); got == retired || got == inUse {
			c.t.Errorf("a new record is in %q, whose keys are retired", got)
		}
	}
}

// retire gives home new keys, and returns their shares once the keys are in force.
func (c *storedNetwork) retire() [2]share {
	c.run(c.home, nil, "key", "retire")
	shares := c.splitEscrow()

	network.Until(c.t, time.Minute, "the new keys are in force", func(ctx context.Context) error {
		status, err := c.home.Operator.Shares.Show(ctx, &nodepb.ShowSharesRequest{})
		if status.GetKeysRetiring() {
			return errors.New("they wait for their shares")
		}
		return err
	})

	return shares
}

func (c *storedNetwork) repositoryOf(number string) string {
	var shown struct{ Repository string }
	c.run(c.home, &shown, "record", "show", number)

	return shown.Repository
}
