package integration

import (
	"slices"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

func TestTheCounterAndTheReviewFindWhatIsMeant(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,文件名\nJ1-1987 0001,章程,19870305,永久,A.txt\nJ1-2,名册,19900305,永久,B.txt\nJ1-3,通知,19900305,永久,C.txt\n",
		"A.txt":  "一", "B.txt": "二", "C.txt": "三",
	})
	c.Indexed(t, c.Search)
	check := func(names ...string) []*nodepb.Item {
		reply, err := retrieval.ReadersServer{Service: c.Retrieval}.Check(c.staff, &nodepb.CheckReaderRequest{Items: names})
		must(t, err)
		return reply.GetItems()
	}

	if found := check("J1-1987 0001", "J1-2 J1-3"); len(found) != 3 || found[0].GetId() != c.id(1) {
		t.Errorf("a code with a blank, and a line of two codes, are %v", found)
	}

	listed, err := opening.Server{Service: c.Openings}.List(c.staff, &nodepb.ListOpeningsRequest{Year: 1987})
	if err != nil || len(listed.GetItems()) != 1 || listed.GetItems()[0].GetItem().GetId() != c.id(1) {
		t.Errorf("the review of 1987 has %v, %v", listed, err)
	}

	c.open(c.id(1))
	c.scan("清晰")
	if found := check(c.id(1), c.id(2)); !found[0].GetScanUnopened() || found[1].GetScanUnopened() {
		t.Errorf("an opened item with a new scan, and a closed one, are %v", found)
	}
}

func TestAnImportedItemLacksNoOpinion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 2)
	h.register()
	h.again()
	h.awaitLists()
	correctByHand(t, h.Centre, item.ID{Record: h.records()[0].GetNumber(), Ordinal: 2}, "案卷级开放利用意见", "控制")

	listed, err := opening.Server{Service: h.Openings}.List(h.Caller(t, "registrar", identity.Registrar), &nodepb.ListOpeningsRequest{})
	must(t, err)
	var warned []bool
	for _, x := range listed.GetItems() {
		warned = append(warned, slices.Contains(x.GetItem().GetWarnings(), "no_opinion"))
	}
	if !slices.Equal(warned, []bool{false, true}) {
		t.Errorf("the review has %v; want only the item of the controlled volume to lack an opinion", listed)
	}
}

func TestACopyHasNoCodeForAnUnreviewedDescription(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newCounter(t)
	hasCode := func() bool {
		page, err := c.page(2, &nodepb.RecordPageRequest{Use: c.serve("读者", 2).GetId(), Copy: true, Page: 1})
		must(t, err)
		return page.GetCopy().GetCheck().GetCode() != ""
	}

	if !hasCode() {
		t.Error("the copy of an opened item has no verification code")
	}
	c.Corrected(t, c.id(2), "题名=王建国名册")
	c.ListItems(t)
	if hasCode() {
		t.Error("the code on the copy leads to a title that no review has seen")
	}
}
