package integration

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// unreadScans has OCR that is paused and has read nothing. The first item has a mark on its third page, and the second an illegible page.
func unreadScans(t *testing.T) (*scanning, *servicetest.OCR) {
	centre := servicetest.NewCentre(t, servicetest.Waiting(0))
	ocr := centre.UseOCR()
	c := scanningAt(t, centre, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限\nA,章程,19900305,永久\nB,通知,19900305,永久\nC,报告,19900305,永久\n",
		"A.txt":  servicetest.Scanned("封面", "目录", servicetest.MarkedPage),
		"B.txt":  servicetest.Scanned("海塘", "水闸", ""),
		"C.txt":  servicetest.Scanned("泵站"),
	})
	(&testCentre{c.Centre}).staffMember(t, "wang", identity.Custodian)
	must(t, errorOf(ocr.Pause(c.staff, nil)))
	return c, ocr
}

func TestPagesAreSearchedBeforeAReaderGetsThem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	ways := map[string]func(c *scanning, id string) error{
		"download": func(c *scanning, id string) error {
			return c.Items().Get(&nodepb.GetItemsRequest{Use: c.approvedRequest(id), Ids: []string{id}}, &itemStream{ctx: c.staff})
		},
		"copy": func(c *scanning, id string) error {
			req := &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Item: id, Use: c.approvedRequest(id), Copy: true}
			return errorOf(c.Viewer.RecordPage(c.staff, req))
		},
	}
	for way, give := range ways {
		c, ocr := unreadScans(t)
		if err := give(c, c.id(1)); !errors.Is(err, rpc.ErrState) {
			t.Errorf("%s before the index knows the record: %v; want it to wait", way, err)
		}

		must(t, errorOf(ocr.IndexLists(t.Context()))) // the pages are not even counted
		must(t, errorOf(c.Viewer.RecordPage(c.staff, &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Item: c.id(1)})))
		wantEqual(t, "pages read for an officer's own look", ocr.Pages, 0)
		if err := give(c, c.id(1)); !errors.Is(err, visibility.ErrWithheld) {
			t.Errorf("%s of the marked item: %v; want it withheld", way, err)
		}

		c.Indexed(t, ocr.Service)
		must(t, give(c, c.id(3)))
		must(t, give(c, c.id(3)))
		wantEqual(t, "pages read for a "+way, ocr.Pages, 4)
	}
}

func TestPagesAreSearchedBeforeTheirItemIsOpened(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, ocr := unreadScans(t)
	c.Indexed(t, ocr.Service)
	s := opening.Server{Service: c.Openings}
	due, err := s.List(c.staff, &nodepb.ListOpeningsRequest{Ids: []string{c.id(1)}})
	must(t, err)

	marked := []*nodepb.ReviewedItem{due.GetItems()[0].GetItem()}
	if _, err := s.Decide(c.staff, &nodepb.DecideOpeningRequest{Items: marked, Decision: "opened", Reason: "期满"}); err == nil {
		t.Error("an item with a mark on its third page was opened")
	}
	withheld, err := c.Search.Withheld(t.Context(), c.rec)
	must(t, err)
	wantEqual(t, "it is withheld", withheld.Has(1), true)

	c.open(c.id(2))
	wantEqual(t, "the officers are warned of the illegible page", c.isWarnedOf(c.id(2), "text_unread"), true)
	wantEqual(t, "pages read", ocr.Pages, 6)
}

func TestAnImportIsSearchedBeforeItIsRestoredForAReader(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	ocr := h.UseOCR()
	h.put("目录.csv", "档号,题名,年度,保管期限\nZ1-7-1,甲,1990,永久\nZ1-7-2,乙,1990,永久\n",
		"Z1-7/1/1.txt", servicetest.Scanned("封面", "目录", servicetest.MarkedPage), "Z1-7/2/1.txt", servicetest.Scanned("海塘"))
	h.register()
	h.importAll()
	h.ListItems(t)

	c := newItemDesk(t, h.Centre)
	(&testCentre{h.Centre}).staffMember(t, "wang", identity.Custodian)
	c.Catalogued(t)
	c.Indexed(t, ocr.Service)

	request := c.approveReader(&nodepb.Selection{Numbers: []string{h.newest().GetNumber()}})
	got := c.Restored(t, c.staff, &nodepb.RestoreRequest{Use: request, Payload: true})
	isMarked := func(f *nodepb.RestoredFile) bool { return strings.Contains(f.GetPath(), "Z1-7/1/") }
	if slices.ContainsFunc(got.Files, isMarked) || len(got.Files) == 0 || len(got.Missing) != 1 {
		t.Errorf("the reader gets %v, and lacks %v; want all but the marked item", got.Files, got.Missing)
	}
}

func TestAMarkInAnAccompanyingFileCanBeAnswered(t *testing.T) {
	t.Parallel()
	centre := servicetest.NewCentre(t, servicetest.Waiting(0))
	ocr := centre.UseOCR()
	rec := centre.Delivered(t, intake.Record{Title: "文书", Form: "table+zip"}, servicetest.Zipped(t, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限\nA,章程,19900305,永久\n", "A.txt": "正文", "说明.txt": servicetest.Scanned(servicetest.MarkedPage),
	}))
	centre.ListItems(t)
	centre.Indexed(t, ocr.Service)

	var all []registry.Version
	must(t, centre.Lists.EachCurrent(t.Context(), rec, func(c *itemlist.Current) error { all = append(all, c.Version()); return nil }))
	must(t, errorOf(ocr.SearchNow(t.Context(), all...)))

	officer := centre.Caller(t, "registrar", identity.Registrar)
	status, err := ocr.Show(officer, &nodepb.ShowFullTextRequest{})
	if err != nil || len(status.GetWithheld()) != 1 || status.GetWithheld()[0].GetTitle() != "说明" {
		t.Fatalf("the officers are asked about %v, %v; want the accompanying file", status.GetWithheld(), err)
	}
	asked := status.GetWithheld()[0]
	status, err = ocr.Answer(officer, &nodepb.AnswerMarksRequest{Item: asked.GetId(), Marks: []string{asked.GetMarks()[0].GetId()}, Answer: "cleared", Reason: "已解密"})
	if err != nil || len(status.GetWithheld()) > 0 {
		t.Errorf("after the answer: %v, %v", status.GetWithheld(), err)
	}
}
