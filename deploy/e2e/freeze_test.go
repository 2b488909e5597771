//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

// TestFrozenLeaderSaysNothingOld stops the leader's process, as a machine that swaps or is moved does, until another centre leads and has
// registered something. The first thing the old leader is asked when it goes on is about that: it still believes that it leads.
func TestFrozenLeaderSaysNothingOld(t *testing.T) {
	n := someOfFive(t, "330000", "330100", "330200")
	leader := n.Leader(t)
	other := n.Centres[slices.IndexFunc(n.Centres, func(c *network.Centre) bool { return c.Voter && c != leader })]
	leader.Freeze(t)
	network.Until(t, time.Minute, "another centre leads", func(ctx context.Context) error {
		s, err := other.Status(ctx)
		if err == nil && (s.GetLeader() == "" || s.GetLeader() == leader.ServerID()) {
			err = fmt.Errorf("it is %q", s.GetLeader())
		}
		return err
	})
	d := deliver(t, other, "停顿之中")
	handIn(t.Context(), []*delivery{d}, 1).wait(t)
	ask := &nodepb.ShowRecordRequest{Number: d.ID, Level: nodepb.ReadLevel_LINEARIZABLE}
	network.Until(t, time.Minute, "it is registered", func(ctx context.Context) error {
		_, err := other.Registrar.Records.Show(ctx, ask)
		return err
	})
	const readers = 20
	answers := make(chan error, readers)
	for range readers {
		go func() {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			_, err := leader.Registrar.Records.Show(ctx, ask)
			answers <- err
		}()
	}
	for range readers { // by then the questions lie at the frozen centre's door
		if _, err := other.Status(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	leader.Thaw(t)
	found := 0
	for range readers {
		switch err := <-answers; {
		case errors.Is(err, registry.ErrNotFound):
			t.Errorf("the old leader answers: %v", err)
		case err == nil:
			found++
		}
	}
	t.Logf("%d of %d were told of the record, the rest to ask again", found, readers)
	registered(t, n, time.Minute)
	checkLog(t, n, []*delivery{d})
}
