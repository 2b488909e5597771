package node

import (
	"testing"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

func TestOnlyTheCentreAndItsSuccessorRecogniseWhatItKeptOut(t *testing.T) {
	t.Parallel()
	centres, _ := newLiveNetwork(t, false)
	province, successor, county := centres[0], centres[1], centres[0].admit("330127", false)
	awaitWhole(t, province, successor, county)
	item := importplan.Key{1, 2, 3}
	finds := func(c *liveCentre) bool {
		fixture.Must(t, c.node().ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE))
		view, err := c.node().services.Exclusions.View()
		fixture.Must(t, err)
		found, err := view.OfItem(item, "")
		fixture.Must(t, err)
		return len(found) == 1
	}

	await(t, "the exclusion", func() bool {
		return county.node().services.Exclusions.Exclude(t.Context(), exclusion.Item{Key: item, Reason: registrypb.Exclusion_CONFIRMED}) == nil
	})
	if !finds(county) || finds(successor) || finds(province) {
		t.Fatalf("found by the county: %t, its neighbour: %t, its superior: %t", finds(county), finds(successor), finds(province))
	}

	county.mergeInto(successor, province, county.escrow())
	if !finds(successor) {
		t.Error("the successor does not recognise the item")
	}
}
