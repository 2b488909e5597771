package node

import (
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/checkpoint"
	"dengbei/node/nodepb"
)

// Notices and policies are leaves too: a log that holds some is as sound as it was.
func TestRecheckKnowsNotices(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.accepted(t, "one", "two")
	c.register(t)
	old := c.recordsOf(t, id)
	c.amending(t, old[0].GetNumber(), "three")
	c.register(t)
	records, number := c.Node.recordsService(), old[1].GetNumber()
	v, err := records.PrepareCancellation(c.caller(t, "registrar", identity.Registrar), &nodepb.PrepareCancellationRequest{Number: number, Reason: "误登"})
	if err != nil {
		t.Fatal(err)
	}
	decision := &nodepb.CancelRequest{Number: number, Seed: v.GetRecord().GetCancellation().GetSeed()}
	if _, err := records.Cancel(c.caller(t, "deputy", identity.Registrar), decision); err != nil {
		t.Fatal(err)
	}
	c.certify(t)
	if n, err := c.ledger.State().Registrations(); err != nil || n != 3 || c.ledger.State().Size() != 6 {
		t.Fatalf("%d records, %v, in a log of %d; want 3 in 6", n, err, c.ledger.State().Size())
	}
	if err := checkpoint.RecheckLog(t.Context(), c.ledger.State(), 0); err != nil {
		t.Errorf("recheckLog of a sound log: %v", err)
	}
}
