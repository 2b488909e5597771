package integration

import (
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
)

// Notices and policies are leaves too: a log that holds some is as sound as it was.
func TestRecheckKnowsNotices(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "one", "two")
	c.Register(t)
	old := c.RecordsOf(t, id)
	c.Amending(t, old[0].GetNumber(), "three")
	c.Register(t)
	records, number := c.RecordsServer(), old[1].GetNumber()
	v, err := records.PrepareCancellation(c.Caller(t, "registrar", identity.Registrar), &nodepb.PrepareCancellationRequest{Number: number, Reason: "误登"})
	if err != nil {
		t.Fatal(err)
	}
	decision := &nodepb.CancelRequest{Number: number, Seed: v.GetRecord().GetCancellation().GetSeed()}
	if _, err := records.Cancel(c.Caller(t, "deputy", identity.Registrar), decision); err != nil {
		t.Fatal(err)
	}
	c.Certify(t)
	if n, err := c.Ledger.State().Registrations(); err != nil || n != 3 || c.Ledger.State().Size() != 6 {
		t.Fatalf("%d records, %v, in a log of %d; want 3 in 6", n, err, c.Ledger.State().Size())
	}
	if err := checkpoint.RecheckLog(t.Context(), c.Ledger.State(), 0); err != nil {
		t.Errorf("recheckLog of a sound log: %v", err)
	}
}
