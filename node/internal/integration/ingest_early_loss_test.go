package integration

import (
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// The registry has a record before the pipeline learns of it, and for long if the reply is lost.
func TestRecordThatIsLostBeforeItsQuarantineIsFreedIsStoredAgain(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "one")
	c.Snapshotted(t, id, func(*registrypb.RegisterSubmission) {})
	command, err := c.Pipeline.Proposal(t.Context(), id)
	must(t, err)
	must(t, errorOf(c.Ledger.ProposeOne(t.Context(), command)))

	rec := c.RecordsOf(t, id)[0]
	c.LosePacks(t)
	must(t, c.Repos.Close(fixture.Owned, "its packs are lost"))
	c.Losses.Mark(rec, true)

	c.Register(t)
	c.Phase(t, id, intake.Registered)
	c.Readable(t, id, "one")
	if c.Losses.Has(rec.GetNumber()) {
		t.Error("the record still counts as lost")
	}
}
