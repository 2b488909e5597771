package integration

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

func (c *scanning) isWarnedOf(id, warning string) bool {
	c.t.Helper()
	listed, err := opening.Server{Service: c.Openings}.List(c.staff, &nodepb.ListOpeningsRequest{Ids: []string{id}})
	must(c.t, err)
	return slices.Contains(listed.GetItems()[0].GetItem().GetWarnings(), warning)
}

func TestTheReviewWarnsOfTextThatWasOnlyPartlySearched(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名,日期,保管期限\nA,名册,19900305,永久\nB,通知,19900305,永久\n",
		"A.txt":  strings.Repeat("名册\n", itemindex.MaxTextBytes/6), "B.txt": "通知",
	})
	c.WithOCR().ReadAll(t)

	wantEqual(t, "the long list has a warning", c.isWarnedOf(c.id(1), "text_unread"), true)
	wantEqual(t, "the notice has one", c.isWarnedOf(c.id(2), "text_unread"), false)
}

// importedVolume has two items in four separate scans, of which the second waits for OCR. lastPages is the 页号 of the last item.
func importedVolume(t *testing.T, lastPages string) *scanning {
	h := newHoldings(t, 0)
	h.put("目录.csv", "档号,题名,年度,保管期限,页号\nZ1-1-7-1,甲,1990,永久,1\nZ1-1-7-2,乙,1990,永久,"+lastPages+"\n",
		"Z1-1-7/1.txt", "封面", "Z1-1-7/2.txt", servicetest.Scanned("海塘"), "Z1-1-7/3.txt", "续页", "Z1-1-7/4.txt", "报告")
	h.register()
	h.importAll()
	h.ListItems(t)

	(&testCentre{h.Centre}).staffMember(t, "wang", identity.Custodian)
	return &scanning{ItemDisposal: servicetest.NewItemDisposal(t, h.Centre), t: t, staff: h.Caller(t, "registrar", identity.Registrar), rec: h.records()[0]}
}

func TestAPersonLooksAtAnItemOfAnUncheckedVolume(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for lastPages, unchecked := range map[string]bool{"3": true, "3-4": false} {
		c := importedVolume(t, lastPages)
		wantEqual(t, "the review warns with "+lastPages, c.isWarnedOf(c.id(1), "pages_unchecked"), unchecked)

		// Release 0.6 opened it without the warning.
		earlier := ledger.SignedEvents[map[string]any]{Outbox: c.Outbox, Keys: c.Keys, Kind: life.OpeningDecided, Domain: "dengbei/opening/v1"}
		opened, err := earlier.New(c.rec.GetSeq(), map[string]any{"state": "opened", "items": []int{1}, "reason": "期满", "inherited": true}, "registrar", "")
		must(t, err)
		c.Propose(t, opened)

		u := c.shownUse(c.serve(c.id(1)).GetId())
		wantEqual(t, "it waits for an approval with "+lastPages, !u.GetOpened(), unchecked)
		wantEqual(t, "the approver is told with "+lastPages, slices.Contains(u.GetUncheckedItems(), c.id(1)), unchecked)
		if unchecked {
			c.open(c.id(1))
			wantEqual(t, "it is served after a review with the warning", c.serve(c.id(1)).GetOpened(), true)
		}
	}
}

func TestAnApproverIsToldTheSameHoweverItemsAreAskedFor(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.put("目录.csv", "档号,题名,年度,保管期限,页号,开放利用意见\nZ1-1-7-1,甲,1990,永久,1,控制\nZ1-1-7-2,乙,1990,永久,3,控制\n",
		"Z1-1-7/1.txt", "封面", "Z1-1-7/2.txt", "海塘", "Z1-1-7/3.txt", "续页", "Z1-1-7/4.txt", "报告")
	h.register()
	h.importAll()
	h.ListItems(t)
	(&testCentre{h.Centre}).staffMember(t, "wang", identity.Custodian)
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, h.Centre), t: t, staff: h.Caller(t, "registrar", identity.Registrar), rec: h.records()[0]}
	c.Catalogued(t)

	second, err := c.Lists.FindCurrent(t.Context(), c.rec, 2)
	must(t, err)
	file, number, both := second[0].Item.Files[0], []string{c.rec.GetNumber()}, c.id(1)+" "+c.id(2)
	for how, x := range map[string]struct {
		selection *nodepb.Selection
		want      string
	}{
		"items":      {&nodepb.Selection{Items: []string{c.id(1), c.id(2)}}, both},
		"record":     {&nodepb.Selection{Numbers: number}, both},
		"everything": {&nodepb.Selection{All: true}, both},
		"path":       {&nodepb.Selection{Numbers: number, Files: []string{file.Path}}, c.id(2)},
		"digest":     {&nodepb.Selection{Numbers: number, Files: []string{"sm3:" + file.SM3}}, c.id(2)},
	} {
		u := c.shownUse(c.approveReader(x.selection))
		var controlled []string
		for _, it := range u.GetItems() {
			if it.GetOpening() == "CONTROLLED" {
				controlled = append(controlled, it.GetId())
			}
		}
		wantEqual(t, "unchecked, asked by "+how, strings.Join(u.GetUncheckedItems(), " "), x.want)
		wantEqual(t, "控制, asked by "+how, strings.Join(controlled, " "), x.want)
		wantEqual(t, "more, asked by "+how, u.GetMoreRestricted(), false)
	}
}

func TestAnApproverIsToldOfImportedPagesThatWereNotSearched(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := importedVolume(t, "3-4")
	c.Catalogued(t)
	number, ocr := c.rec.GetNumber(), c.WithOCR()
	var requests []string
	for _, selection := range []*nodepb.Selection{{Items: []string{c.id(1), c.id(2)}}, {Numbers: []string{number}}, {All: true}} {
		requests = append(requests, c.approveReader(selection))
	}
	want := func(when string, told ...string) {
		t.Helper()
		for i, id := range requests {
			wantEqual(t, when, strings.Join(c.shownUse(id).GetUnsearched(), " "), told[i])
		}
	}

	want("before the index has the record", c.id(1)+" "+c.id(2), number, number)
	c.Indexed(t, ocr.Service)
	want("while a page waits for OCR", c.id(1), number, number)
	ocr.ReadAll(t)
	want("when all is read", "", "", "")
}

func TestReplacedFilesDoNotGoBackToReadersWithoutALook(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for how, end := range map[string]func(*scanning, *registrypb.Record){
		"purged": func(c *scanning, scan *registrypb.Record) { c.FinishPurge(c.t, c.Block(c.t, scan.GetNumber())) },
		"cancelled": func(c *scanning, scan *registrypb.Record) {
			s := records.RecordsServer{Service: c.Records}
			prepared, err := s.PrepareCancellation(c.staff, &nodepb.PrepareCancellationRequest{Number: scan.GetNumber(), Reason: "误传"})
			must(c.t, err)
			decision := &nodepb.CancelRequest{Number: scan.GetNumber(), Seed: prepared.GetRecord().GetCancellation().GetSeed()}
			must(c.t, errorOf(s.Cancel(c.Caller(c.t, "deputy", identity.Registrar), decision)))
		},
	} {
		t.Run(how, func(t *testing.T) {
			c := newScanning(t)
			(&testCentre{c.Centre}).staffMember(t, "wang", identity.Custodian)
			c.open(c.id(1))
			c.open(c.id(2))
			scan := c.scan("正确")
			c.open(servicetest.ItemID(scan, 1))
			earlier, approvedAt := c.approvedRequest(c.id(1)), c.Ledger.State().NowMillis()
			fixture.Until(t, "the next millisecond", func() bool { return time.Now().UnixMilli() > approvedAt })
			end(c, scan)

			if err := c.Items().Get(&nodepb.GetItemsRequest{Use: earlier}, &itemStream{ctx: c.staff}); !errors.Is(err, rpc.ErrDenied) {
				t.Errorf("a download under the earlier approval: %v; want ErrDenied", err)
			}
			wantEqual(t, "a copy under it", c.gets(earlier), "DENIED")
			if u := c.shownUse(c.serve(c.id(1)).GetId()); u.GetOpened() || !slices.Equal(u.GetScanEndedItems(), []string{c.id(1)}) {
				t.Errorf("the counter makes %v; want a request whose approver is told", u)
			}
			c.Catalogued(t)
			whole := c.shownUse(c.approveReader(&nodepb.Selection{Numbers: []string{c.rec.GetNumber()}}))
			wantEqual(t, "the approver of the whole record is told", strings.Join(whole.GetScanEndedItems(), " "), c.id(1))
			wantEqual(t, "its neighbour is still opened", c.serve(c.id(2)).GetOpened(), true)
			c.wantGiven(c.approvedRequest(c.id(1)), "A.txt=一")

			wantEqual(t, "the review warns", c.isWarnedOf(c.id(1), "scan_ended"), true)
			c.open(c.id(1))
			c.wantServed("A.txt=一")
		})
	}
}
