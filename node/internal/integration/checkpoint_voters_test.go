package integration

import (
	"context"
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A checkpoint that a change of voters crosses counts: the policy under which it was signed is in force until it is published.
func TestCheckpointOutlivesAChangeOfVoters(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.BeginLog(t)
	c.Grow(t, 1)
	p := c.Checkpoint.NewPublisher()
	ask, crossed := p.Cosign, false
	p.Cosign = func(ctx context.Context, voter *registrypb.Member, cp tlog.Checkpoint, signed []byte) (string, error) {
		if !crossed {
			crossed = true
			c.Enrol(t, fixture.MemberOf(t, "330100"))
		}
		return ask(ctx, voter, cp, signed)
	}
	size := c.Ledger.State().Size()
	if err := p.Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.Wait()
	cp, policy, err := checkpoint.CoveredBy(c.Ledger.State(), size-1)
	if err != nil || cp.GetSize() != size || !crossed || len(policy.Spec().Witnesses) != 1 {
		t.Errorf("coveredBy = %v under %v, %v; want the checkpoint that was on its way, under the voter who signed it", cp, policy, err)
	}
}

// A promotion or demotion changes who countersigns from then on, and no certificate from before.
func TestPolicyOfACheckpointFollowsVotes(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.BeginLog(t)
	id := c.Enrol(t, fixture.MemberOf(t, "330100"))
	var policies []string
	var positions []uint64
	for range 3 {
		for range 2 { // the first proves the policy under which the second is countersigned
			c.Grow(t, 1)
			p := c.Checkpoint.NewPublisher()
			if err := p.Publish(t.Context()); err != nil {
				t.Fatal(err)
			}
			p.Wait()
		}
		positions = append(positions, c.Ledger.State().Size()-1)
		_, policy, err := checkpoint.CoveredBy(c.Ledger.State(), c.Ledger.State().Size()-1)
		if err != nil {
			t.Fatal(err)
		}
		policies = append(policies, string(policy.Format()))
		m, err := c.Ledger.State().MemberByServerID(id)
		if err != nil {
			t.Fatal(err)
		}
		var key []byte
		if !m.GetVoter() {
			key = []byte("sealed")
		}
		c.ChangeVote(t, id, key)
	}
	for i, before := range policies {
		_, policy, err := checkpoint.CoveredBy(c.Ledger.State(), positions[i])
		if err != nil || string(policy.Format()) != before {
			t.Errorf("policy of checkpoint %d has changed since: %v", i, err)
		}
		if witness := strings.Contains(before, "witness 330100"); witness != (i != 1) {
			t.Errorf("policy of checkpoint %d names 330100 as a witness: %t\n%s", i, witness, before)
		}
	}
}
