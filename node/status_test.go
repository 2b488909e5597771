package node

import (
	"bytes"
	"context"
	"sync"
	"testing"

	"dengbei/node/identity"
	"dengbei/registry/registrypb"
)

// Whoever compares centres takes two chains at one index for a fork.
func TestStatusIsOfOneMoment(t *testing.T) {
	c := newTestCentre(t)
	ctx, stop := context.WithCancel(c.caller(t, "operator", identity.Operator))
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	writing.Go(func() {
		defer stop()
		for range 300 {
			plan := &registrypb.Command{Kind: &registrypb.Command_PutPlan{PutPlan: &registrypb.Plan{Centre: c.cfg.Centre}}}
			if _, err := c.ledger.ProposeOne(ctx, plan); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	})
	for chains := map[uint64][]byte{}; ctx.Err() == nil; {
		s, err := networkService{n: c.Node}.Status(ctx, nil)
		if before, ok := chains[s.GetAppliedIndex()]; err != nil || ok && !bytes.Equal(before, s.GetStateChain()) {
			t.Fatalf("two chains at index %d: %v", s.GetAppliedIndex(), err)
		}
		chains[s.GetAppliedIndex()] = s.GetStateChain()
	}
}
