package node

import (
	"slices"
	"testing"

	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

func TestSuccessorKeepsAndWithdrawsLeftOutItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	holder, successor, county := newMergerNetwork(t)

	submit := county.newUnit()
	old := submit("招工通知", func(r *intake.Record) { r.Metadata = []intake.Element{{Name: "档号", Value: "J1-1"}} })
	county.awaitCopy(old)
	rec := submit("退休批复", func(r *intake.Record) {
		r.Amends, r.Metadata = old.GetNumber(), []intake.Element{{Name: "档号", Value: "J1-2"}}
	})
	county.awaitCopy(rec)
	county.awaitLeftOutBy("", rec.GetNumber())

	county.mergeInto(successor, holder, county.escrow())
	county.stop()
	successor.awaitLeftOutBy("", rec.GetNumber())

	req := &nodepb.WithdrawLeftOutRequest{Number: old.GetNumber(), All: true, Reason: "误收"}
	_, err := amendment.Server{Service: successor.node().services.Amendments}.Withdraw(successor.asRegistrar(), req)
	fixture.Must(t, err)
	successor.awaitLeftOutBy("")
}

// awaitLeftOutBy waits until the holdings are one item for each of some marks, newest first.
func (c *liveCentre) awaitLeftOutBy(want ...string) {
	await(c.t, "the items in force", func() bool {
		found, _ := search.Server{Service: c.node().services.Search}.List(c.asRegistrar(), &nodepb.ListItemsRequest{})
		return slices.EqualFunc(found.GetHits(), want, func(hit *nodepb.ItemHit, by string) bool { return hit.GetItem().GetLeftOutBy() == by })
	})
}
