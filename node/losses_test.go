package node

import (
	"errors"
	"testing"

	"dengbei/chunkstore"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/recovery"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// enrol takes a centre into the registry and returns its server ID.
func (c *testCentre) enrol(t *testing.T, m *registrypb.Member) string {
	t.Helper()
	commands := fixture.Joining(t, c.heldCA(t), m)
	c.propose(t, commands[0])
	return c.propose(t, commands[1]).GetMember()
}

// awayHolder enrols a centre that may hold copies of this one's repositories and never answers.
func (c *testCentre) awayHolder(t *testing.T, code string) {
	t.Helper()
	c.enrol(t, fixture.MemberOf(t, code))
	for _, by := range []string{"330000", code} {
		c.propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
			Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code}, By: by,
		}}})
	}
}

// A holder that is away for an hour must not have the registrant asked for the originals.
func TestNothingIsLostWhileAHolderIsAway(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.accepted(t, "one")
	c.register(t)
	c.certify(t)
	c.awayHolder(t, "330100")
	rec := c.recordsOf(t, id)[0]
	own, err := c.repos.Registered(t.Context(), rec.GetRepository())
	if err != nil {
		t.Fatal(err)
	}
	for e, err := range own.Files.List(t.Context(), chunkstore.Pack) {
		if err == nil {
			err = own.Files.Remove(t.Context(), e.Name)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := c.restore(t, rec.GetNumber()); !errors.Is(err, rpc.ErrAway) || errors.Is(err, rpc.ErrLost) {
		t.Errorf("Restore = %v; want ErrAway alone", err)
	}
	r := recovery.NewSession(c.recovery, nil, quiet)
	if err := r.Verify(t.Context()); err != nil || len(r.Report.GetMismatches()) == 0 || len(r.Report.GetLost()) > 0 {
		t.Errorf("verify = %v, report %v; want the record named, and not as lost", err, r.Report)
	}
	if all := c.losses.Alarms(); len(all) > 0 {
		t.Errorf("alarms %q; want none, the holder may have it", all)
	}
	if waiting, err := c.outbox.Some(t.Context()); err != nil || waiting != 2 { // that the repository was recovered, and that a restore began
		t.Errorf("%d events, %v; want no word of a difference from the certificate", waiting, err)
	}
}
