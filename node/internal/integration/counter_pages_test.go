package integration

import (
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// volumeAtCounter has two items in a PDF of five pages. Each row gives 页号, 页数 and 共用文件页码. The first item is opened.
func volumeAtCounter(t *testing.T, first, second string) *scanning {
	c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名,日期,文件名,页号,页数,共用文件页码\nA,章程,19900305,卷.pdf," + first + "\nB,通知,19900305,卷.pdf," + second + "\n",
		"卷.pdf":  string(volumePDF()),
	})
	(&testCentre{c.Centre}).staffMember(t, "wang", identity.Custodian)
	c.open(c.id(1))
	return c
}

func (c *scanning) serve(ids ...string) *nodepb.Use {
	c.t.Helper()
	req := &nodepb.ServeReaderRequest{Id: use.NewID(time.Now()), Items: ids, Recipient: "读者", Purpose: "查考"}
	u, err := retrieval.ReadersServer{Service: c.Retrieval}.Serve(c.staff, req)
	must(c.t, err)
	return u
}

func (c *scanning) approvedRequest(ids ...string) string {
	return c.Approved(c.t, c.staff, &nodepb.UseRequest{
		Id: use.NewID(time.Now()), Selection: &nodepb.Selection{Items: ids}, Recipient: "读者", Purpose: "查考", Basis: "介绍信",
	})
}

// gets returns what comes of a copy of the first item's first page, and of the item's download.
func (c *scanning) gets(request string) string {
	page := outcomeOf(c.Viewer.RecordPage(c.staff, &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Item: c.id(1), Use: request, Copy: true}))
	if c.Items().Get(&nodepb.GetItemsRequest{Use: request, Ids: []string{c.id(1)}}, &itemStream{ctx: c.staff}) == nil {
		return page + " and the file"
	}
	return page
}

func TestTheCounterServesAnItemByItsPages(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, tt := range []struct {
		name, first, second string
		checked             bool
		want                string
	}{
		{"the last page is stated", "1,,1-2", "3-5,,3-5", true, "1/2"},
		{"pages are counted, and one is shared", "1,3,1-3", "3,3,3-5", true, "1/3"},
		{"the last item got the rest", "1,2,1-2", "3,,3-5", false, "1/2"},
		{"a difference was accepted", "1,,1-2", "3,1,3-5", false, "1/2"},
		{"the file has another length", "1,,1-2", "3-4,,3-4", true, "shared"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := volumeAtCounter(t, tt.first, tt.second)
			correctByHand(t, c.Centre, item.ID{Record: c.rec.GetNumber(), Ordinal: 2}, "页数", "3") // which confirms nothing

			u := c.serve(c.id(1))
			if x := u.GetItems()[0]; u.GetOpened() != tt.checked || !x.GetPagesOnly() || x.GetPagesUnchecked() == tt.checked {
				t.Fatalf("Serve = %v; want only pages, at once: %t", u, tt.checked)
			}
			if !tt.checked {
				wantEqual(t, "before the approval", c.gets(u.GetId()), "DENIED")
				approval := &nodepb.DecideUseRequest{Id: u.GetId(), Approve: true}
				must(t, errorOf(retrieval.UsesServer{Service: c.Retrieval}.Decide(c.Caller(t, "wang", identity.Custodian), approval)))
			}
			wantEqual(t, "the reader gets", c.gets(u.GetId()), tt.want)
		})
	}
}

func TestAReadersCopyCountsAsGivenOut(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := volumeAtCounter(t, "1,,1-2", "3-5,,3-5")
	request := c.serve(c.id(1)).GetId()
	for _, req := range []*nodepb.RecordPageRequest{{}, {Use: request, Copy: true}, {Use: request, Copy: true, Page: 2}} {
		req.Number, req.Item = c.rec.GetNumber(), c.id(1)
		must(t, errorOf(c.Viewer.RecordPage(c.staff, req)))
	}

	given := 0
	must(t, c.Outbox.Flush(t.Context()))
	must(t, c.Ledger.State().RecordEvents(c.rec.GetSeq(), []life.Event{life.Restored}, func(*registrypb.Event) { given++ }))
	wantEqual(t, "events after an officer's view and a copy of two pages", given, 1)
}

func TestAWholeFileStaysOnceANeighbourIsClosedOrReplaced(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := volumeAtCounter(t, "1,,1-2", "3-5,,3-5")
	c.open(c.id(2))
	both := c.serve(c.id(1), c.id(2)).GetId()
	wantEqual(t, "while both are opened", c.gets(both), "1/2 and the file")

	must(t, errorOf(opening.Server{Service: c.Openings}.Withdraw(c.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{c.id(2)}, Reason: "隐私"})))
	wantEqual(t, "after the neighbour's withdrawal", c.gets(both), "1/2")

	c.scan("", "正确")
	wantEqual(t, "under an approval of both, with replaced pages", c.gets(c.approvedRequest(c.id(1), c.id(2))), "1/2")
}

func TestUnknownPagesBesideReplacedOnesNeedANewScan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := volumeAtCounter(t, ",,不详", ",,不详")
	wantErrors(t, []refusal{{"beside a closed neighbour", c.checkAtCounter(c.id(1)), retrieval.ErrShared}})

	c.scan("", "正确")
	wantEqual(t, "under an approval of both", c.gets(c.approvedRequest(c.id(1), c.id(2))), "DENIED")

	c.open(servicetest.ItemID(c.scan("新"), 1))
	c.wantServed("新.txt=新")
}
