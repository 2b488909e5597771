package network

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// Settle waits until the running centres are quiet: all have one state, and no job or queue has yet to act on it.
func (n *Network) Settle(t testing.TB) {
	t.Helper()
	Until(t, 2*time.Minute, "the network is quiet", n.Quiet)
}

// Quiet returns what keeps the running centres from being quiet, or nil. A centre on 0.5 or earlier reports no work.
func (n *Network) Quiet(ctx context.Context) error {
	var applied uint64

	// Twice, since the last centre's work may have given the first one more.
	for range 2 {
		for _, c := range n.Centres {
			if !c.Running() {
				continue
			}

			s, err := c.Status(ctx)
			switch {
			case err != nil:
				return err
			case len(s.GetBusy()) > 0:
				return fmt.Errorf("%s is busy with %q", c.Code, s.GetBusy())
			case !s.GetQuorum():
				return fmt.Errorf("%s has no quorum", c.Code)
			case applied != 0 && s.GetAppliedIndex() != applied:
				return fmt.Errorf("%s has applied entry %d, another centre %d", c.Code, s.GetAppliedIndex(), applied)
			}
			applied = s.GetAppliedIndex()
		}
	}
	return nil
}
