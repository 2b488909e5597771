package integration

import (
	"errors"
	"testing"

	"dengbei/chunkstore"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/rpc"
)

// A holder that is away for an hour must not have the registrant asked for the originals.
func TestNothingIsLostWhileAHolderIsAway(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	c.AwayHolder(t, "330100")
	rec := c.RecordsOf(t, id)[0]
	own, err := c.Repos.Registered(t.Context(), rec.GetRepository())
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
	if err := c.Restore(t, rec.GetNumber()); !errors.Is(err, rpc.ErrAway) || errors.Is(err, rpc.ErrLost) {
		t.Errorf("Restore = %v; want ErrAway alone", err)
	}
	r := recovery.NewSession(c.Recovery, nil, servicetest.Quiet)
	if err := r.Verify(t.Context()); err != nil || len(r.Report.GetMismatches()) == 0 || len(r.Report.GetLost()) > 0 {
		t.Errorf("verify = %v, report %v; want the record named, and not as lost", err, r.Report)
	}
	if all := c.Losses.Alarms(); len(all) > 0 {
		t.Errorf("alarms %q; want none, the holder may have it", all)
	}
	if waiting, err := c.Outbox.Some(t.Context()); err != nil || waiting != 2 { // that the repository was recovered, and that a restore began
		t.Errorf("%d events, %v; want no word of a difference from the certificate", waiting, err)
	}
}
