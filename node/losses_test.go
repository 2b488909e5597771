package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/chunkstore"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// enrol takes a centre into the registry and returns its server ID.
func (c *testCentre) enrol(t *testing.T, m *registrypb.Member) string {
	t.Helper()
	commands := joining(t, c.ca, m)
	c.propose(t, commands[0])
	return c.propose(t, commands[1]).GetMember()
}

// awayHolder enrols a centre that may hold copies of this one's repositories and never answers.
func (c *testCentre) awayHolder(t *testing.T, code string) {
	t.Helper()
	c.enrol(t, memberOf(t, code))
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
	rec := c.records(t, id)[0]
	own, err := c.keeper.Registered(t.Context(), rec.GetRepository())
	if err != nil {
		t.Fatal(err)
	}
	for e, err := range own.files.List(t.Context(), chunkstore.Pack) {
		if err == nil {
			err = own.files.Remove(t.Context(), e.Name)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := c.restore(t, rec.GetNumber()); !errors.Is(err, rpc.ErrAway) || errors.Is(err, rpc.ErrLost) {
		t.Errorf("Restore = %v; want ErrAway alone", err)
	}
	r := newRecovery(c.Node, nil, quiet)
	if err := r.verify(t.Context()); err != nil || len(r.report.GetMismatches()) == 0 || len(r.report.GetLost()) > 0 {
		t.Errorf("verify = %v, report %v; want the record named, and not as lost", err, r.report)
	}
	if all := c.losses.Alarms(); len(all) > 0 {
		t.Errorf("alarms %q; want none, the holder may have it", all)
	}
	if waiting, err := c.journal.some(t.Context()); err != nil || waiting != 2 { // that the repository was recovered, and that a restore began
		t.Errorf("%d events, %v; want no word of a difference from the certificate", waiting, err)
	}
}

func TestALossThatCannotBeWrittenDownCounts(t *testing.T) {
	const number = "330100-2026-000201-2"
	dir := filepath.Join(t.TempDir(), "lost")
	l, err := openLosses(dir)
	if err := errors.Join(err, os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := l.Note(number, true); err == nil || !l.Has(number) {
		t.Errorf("Note = %v, lost: %t; want an error, and the record lost", err, l.Has(number))
	}
	if err := errors.Join(os.Remove(dir), l.Note(number, true)); err != nil {
		t.Fatal(err)
	}
	if l, err = openLosses(dir); err != nil || !l.Has(number) {
		t.Errorf("after a second attempt and a restart: %v; want the record lost", err)
	}
}
