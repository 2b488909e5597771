package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/papers/reconciliation"
)

// volumePDF has five pages, each with a word of its own.
func volumePDF() []byte {
	return structuretest.TextPDF("海塘", "水闸", "泵站", "堤防", "渡口")
}

// titlesFound returns the sorted titles of the items that a search finds.
func (c *testCentre) titlesFound(t *testing.T, ctx context.Context, req *nodepb.ListItemsRequest) string {
	t.Helper()
	r, err := search.Server{Service: c.Search}.List(ctx, req)
	must(t, err)
	var titles []string
	for _, hit := range r.GetHits() {
		titles = append(titles, hit.GetItem().GetTitle())
	}
	slices.Sort(titles)
	return strings.Join(titles, " ")
}

// pagesSeen returns what comes of asking for each page of a file.
func (c *testCentre) pagesSeen(ctx context.Context, req *nodepb.RecordPageRequest, pages uint32) string {
	var seen []string
	for req.Page = 1; req.GetPage() <= pages; req.Page++ {
		seen = append(seen, outcomeOf(c.Viewer.RecordPage(ctx, req)))
	}
	return strings.Join(seen, " ")
}

func wantEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %#v; want %#v", what, got, want)
	}
}

const volumePath = "J012-001-005.pdf"

// importVolume imports the items A, B and C of a PDF with five pages, and the entry D without files.
func importVolume(t *testing.T, pdf []byte) *holdings {
	t.Helper()
	h := newHoldings(t, 0)
	catalogue := filepath.Join(h.folder, "目录.csv")
	must(t, os.MkdirAll(h.folder, 0o700), os.WriteFile(filepath.Join(h.folder, volumePath), pdf, 0o600),
		os.WriteFile(catalogue, []byte("档号,题名,页号,页数,日期,保管期限\n"+
			"J012-001-005-001,A,1-2,2,19850305,10年\nJ012-001-005-002,B,3-4,2,19850305,永久\nJ012-001-005-003,C,4-5,2,19850305,永久\n"+
			"J012-001-006-001,D,1-2,2,19860305,10年\n"), 0o600))
	h.register()
	planned, err := h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Settings: &nodepb.ImportSettings{
		Folder: h.folder, Catalogues: []string{catalogue}, WithoutFiles: true,
	}})
	must(t, err)
	h.id = planned.GetId()
	h.planAll()
	h.start()
	h.run()
	return h
}

func TestAMarkInAVolumeIsAskedOfTheItemWithItsPage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importVolume(t, structuretest.TextPDF("海塘", "水闸", "机密★10年", "堤防", "渡口"))
	h.want("done 1/0/3/0 question:3 shared_file:2 shared_file:4")
	must(t, errorOf(h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Id: h.id, Settings: h.show().GetSettings()})))
	h.planAll()
	h.start()
	h.run()
	h.want("done 1/0/3/0 question:3 shared_file:2 shared_file:4")

	h.answer("question", 3, "cleared")
	h.planAll()
	h.run()
	h.want("done 4/0/0/0")
}

func TestAnImportedVolumeIsSeenItemByItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importVolume(t, volumePDF())
	c := &testCentre{h.Centre}
	h.want("done 4/0/0/0")

	ids, numbers := map[string]string{}, map[string]string{}
	for _, rec := range h.records() {
		fixture.Until(t, "the record has its item list", func() bool {
			return h.Lists.EachCurrent(h.ctx, rec, func(c *itemlist.Current) error {
				ids[c.Item.Title], numbers[c.Item.Title] = c.ID.String(), c.ID.Record
				if proved, err := c.Proved(); err != nil || proved.Fonds != "J012" {
					t.Errorf("the line %v lacks the fonds of its code: %v", proved, err)
				}
				return nil
			}) == nil
		})
	}
	signed, err := h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(t, err)
	policy, err := h.Ledger.State().Policy()
	must(t, err)
	if r, err := reconciliation.Verify(signed.GetSigned(), policy); err != nil || r.Verdict() != reconciliation.Agrees || r.Registry.Files != 1 {
		t.Errorf("the report is %+v, %v; want it to agree on one file", r, err)
	}

	officer := c.staffMember(t, "wang", identity.Custodian)
	c.staffMember(t, "zhao", identity.Registrar)
	found := func(words string) string {
		c.Indexed(t, c.Search)
		return c.titlesFound(t, officer, &nodepb.ListItemsRequest{Text: words})
	}
	seen := func(title string) string {
		return c.pagesSeen(officer, &nodepb.RecordPageRequest{Number: numbers["A"], Path: volumePath, Item: ids[title]}, 5)
	}
	for words, want := range map[string]string{"水闸": "A", "泵站": "B", "堤防": "B C", "渡口": "C", "未数字化": "D"} {
		wantEqual(t, "a search for "+words, found(words), want)
	}
	wantEqual(t, "the fonds", c.titlesFound(t, officer, &nodepb.ListItemsRequest{Fonds: new("J012")}), "A B C D")
	wantEqual(t, "the pages of B", seen("B"), "DENIED DENIED 3/5 4/5 DENIED")
	first, err := c.Viewer.RecordPage(officer, &nodepb.RecordPageRequest{Number: numbers["A"], Path: volumePath, Item: ids["C"]})
	wantEqual(t, "the first page of C", fmt.Sprint(outcomeOf(first, err), " ", first.GetFirstPage(), first.GetLastPage()), "4/5 4 5")
	if x, err := c.Items().Show(officer, &nodepb.ShowItemRequest{Id: ids["D"]}); err != nil || !x.GetNotDigitised() {
		t.Errorf("the entry without files is %v, %v", x, err)
	}

	openings, readers := opening.Server{Service: c.Openings}, retrieval.ReadersServer{Service: c.Retrieval}
	open := func(title string) []string {
		listed, err := openings.List(officer, &nodepb.ListOpeningsRequest{Ids: []string{ids[title]}})
		must(t, err)
		reviewed := listed.GetItems()[0].GetItem()
		must(t, errorOf(openings.Decide(officer, &nodepb.DecideOpeningRequest{Items: []*nodepb.ReviewedItem{reviewed}, Decision: "opened", Reason: "期满"})))
		return reviewed.GetWarnings()
	}
	serve := func(titles ...string) (*nodepb.Use, error) {
		req := &nodepb.ServeReaderRequest{Id: use.NewID(time.Now()), Recipient: "读者", Purpose: "编修"}
		for _, title := range titles {
			req.Items = append(req.Items, ids[title])
		}
		return readers.Serve(officer, req)
	}
	open("A")
	open("B")
	warnings, published := open("D"), &receivedFile{ctx: officer}
	must(t, openings.Publish(&nodepb.PublishCatalogueRequest{Fields: []string{"title"}, Lang: "zh-CN"}, published))
	if rows := unzipped(t, published.Bytes(), "rows.js"); !slices.Contains(warnings, "not_digitised") || !strings.Contains(rows, "D（未数字化）") {
		t.Errorf("the review warns of %v, and the catalogue has %s; want both to mark the entry", warnings, rows)
	}
	if all, err := serve("A", "B", "C"); err != nil || all.GetOpened() {
		t.Errorf("the volume with an item that is not opened = %v, %v; want a request that waits", all, err)
	}
	disposal := servicetest.NewItemDisposal(t, c.Centre)
	wantErrors(t, []refusal{
		{"an opened item beside one that is not", errorOf(serve("A")), nil},
		{"a reader for the entry without files", errorOf(serve("D")), rpc.ErrState},
		{"destroying a due item of the volume", errorOf(disposal.Decide(appraisal.Destroy, ids["A"])), rpc.ErrState},
		{"destroying the volume", errorOf(disposal.Decide(appraisal.Destroy, numbers["A"])), rpc.ErrState},
		{"destroying the entry alone", errorOf(disposal.Decide(appraisal.Destroy, ids["D"])), rpc.ErrState},
		{"a new term for the entry", errorOf(disposal.Decide(time.Now().Year()+10, ids["D"])), nil},
	})
	open("C")
	served, err := serve("A")
	must(t, err)
	if got, err := c.getItems(officer, served.GetId()); err != nil || got != volumePath+"="+string(volumePDF()) {
		t.Errorf("an item of an opened volume: %.40q, %v", got, err)
	}

	// OCR has read a mark on page 3, which the items' next extraction finds.
	mark := render.Scan{Index: 2, Page: 3, Lines: []string{"机密★10年"}, Legible: true}
	rec, err := c.Ledger.State().RecordByNumber(numbers["A"])
	must(t, err, c.ScanText.Keep(numbers["A"], digest.Of(volumePDF()).Hex(), mark, func() bool { return true }),
		c.ItemIndex.ExtractAgain(t.Context(), rec.GetSeq(), []int{1, 2}))
	for words, want := range map[string]string{"水闸": "A", "泵站": "", "堤防": "", "渡口": "C"} {
		wantEqual(t, "beside a withheld item, a search for "+words, found(words), want)
	}
	wantEqual(t, "the pages beside a withheld item", seen(""), "1/5 2/5 DENIED DENIED 5/5")
	wantEqual(t, "the pages of its neighbour", seen("C"), "DENIED DENIED DENIED shared 5/5")
	wantEqual(t, "the pages for its question", c.pagesSeen(officer, &nodepb.RecordPageRequest{Number: numbers["A"], Path: volumePath, WithheldItem: ids["B"]}, 5),
		"DENIED DENIED 3/5 DENIED DENIED")
	if got, err := c.getItems(officer, served.GetId()); !errors.Is(err, visibility.ErrWithheld) {
		t.Errorf("the volume with a withheld item: %.40q, %v", got, err)
	}

	answer := &nodepb.AnswerMarksRequest{Item: ids["B"], Marks: []string{"0.2.3"}, Answer: "cleared", Reason: "已解密"}
	must(t, errorOf(search.FullTextServer{Service: c.Search}.Answer(officer, answer)))
	wantEqual(t, "after the answer", found("堤防"), "B C")
}

func TestASharedFileTakesTheRightToAllItsItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Conversion.Ghostscript = os.Args[0] }) // any program: it never runs
	c.RealReports = true
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限,密级,共用文件页码,文件名\n" +
			"Z1-1,A,某局,19900305,永久,,1-2,卷.pdf\nZ1-2,B,某局,19900305,永久,,3-5,卷.pdf\n" +
			"Z1-3,C,某局,19900305,永久,,不详,合订.txt\nZ1-4,D,某局,19900305,永久,,不详,合订.txt\n" +
			"Z1-5,E,某局,19900305,永久,,,报价.txt\nZ1-6,F,某局,19900305,永久,商业秘密,,报价.txt\n",
		"卷.pdf": string(volumePDF()), "合订.txt": "两件合订", "报价.txt": "底价九百万元",
	})
	c.ListItems(t)
	c.Indexed(t, c.Search)
	unit, custodian := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "custodian", identity.Custodian)
	id := func(ordinal int) string { return servicetest.ItemID(rec, ordinal) }
	approved := func(ids ...string) string {
		return c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Items: ids}))
	}
	seen := func(use, path string, pages uint32) string {
		return c.pagesSeen(unit, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: path, Use: use}, pages)
	}

	some := approved(id(1), id(3))
	wantEqual(t, "the pages under a request for one item", seen(some, "卷.pdf", 5), "1/5 2/5 DENIED DENIED DENIED")
	wantEqual(t, "a file of unknown pages", seen(some, "合订.txt", 1), "DENIED")
	for ordinal, want := range map[int]string{1: "", 3: "shared"} {
		x, err := c.Items().Show(unit, &nodepb.ShowItemRequest{Id: id(ordinal)})
		must(t, err)
		wantEqual(t, id(ordinal), fmt.Sprint(x.GetClosed(), x.GetUse(), x.GetSharesWith()), fmt.Sprint(want, []string{id(ordinal + 1)}))
		if got, err := c.getItems(unit, some, id(ordinal)); !errors.Is(err, retrieval.ErrShared) || !strings.Contains(err.Error(), id(ordinal+1)) {
			t.Errorf("%s without its neighbour: %.40q, %v", id(ordinal), got, err)
		}
	}

	all := approved(id(3), id(4), id(5), id(6))
	wantEqual(t, "that file under a request for all its items", seen(all, "合订.txt", 1), "1/1")
	wantErrors(t, []refusal{
		{"one item under a request for both", errorOf(c.getItems(unit, all, id(3))), nil},
		{"the file of a trade secret, for its unit", errorOf(c.getItems(unit, all, id(5))), nil},
		{"the same for a custodian", errorOf(c.getItems(custodian, all, id(5))), rpc.ErrDenied},
	})
	wantEqual(t, "its text for a custodian", c.titlesFound(t, custodian, &nodepb.ListItemsRequest{Text: "底价"}), "")
	wantEqual(t, "its text for the unit", c.titlesFound(t, unit, &nodepb.ListItemsRequest{Text: "底价"}), "F")

	c.Catalogued(t)
	conversions := conversion.Server{Service: c.Conversion}
	must(t, errorOf(conversions.Start(custodian, &nodepb.StartConversionRequest{Items: []string{id(1)}})))
	must(t, errorOf(conversions.Jobs()[0].Run(t.Context())))
	if run, err := conversions.Show(custodian, &nodepb.ShowConversionRequest{}); err != nil || run.GetFailed() != 1 || run.GetFailures()[0].GetReason() != "shared" {
		t.Errorf("the conversion of one item of a volume is %v, %v; want it refused", run, err)
	}

	export := &receivedExport{receivedFile{ctx: custodian}}
	must(t, transfer.Server{Service: c.Transfers}.Export(&nodepb.ExportTransferRequest{Id: c.Transferred(t, rec.GetNumber()), Layout: "bag"}, export))
	if !strings.Contains(export.String(), "两件合订") || strings.Contains(export.String(), "底价") {
		t.Error("the export of the transfer lacks a shared file, or has that of the trade secret")
	}
}
