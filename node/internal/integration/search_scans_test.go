package integration

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// scannedRecord has an item A with these pages, and an item B of plain text. Both are due for opening review.
func scannedRecord(t *testing.T, c *servicetest.Centre, pages ...string) *registrypb.Record {
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限\nA,章程,19900305,永久\nB,名册,19900305,永久\n", "A.txt": servicetest.Scanned(pages...), "B.txt": "普通正文",
	})
	c.ListItems(t)
	return rec
}

func hitsFor(t *testing.T, c *servicetest.Centre, words string) int {
	t.Helper()
	r, err := search.Server{Service: c.Search}.List(c.Caller(t, "unit", identity.Registrant), &nodepb.ListItemsRequest{Text: words})
	if must(t, err); len(r.GetHits()) != int(r.GetCount()) {
		t.Errorf("%q: %d hits, and a count of %d", words, len(r.GetHits()), r.GetCount())
	}
	return len(r.GetHits())
}

func TestScansAreReadOnceAndWhenOfficersAllow(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	officer, ocr := c.Caller(t, "registrar", identity.Registrar), c.WithOCR()
	rec := scannedRecord(t, c, "海塘", "水闸", "", "泵站")
	c.Transferred(t, rec.GetNumber())
	want := func(state string, waiting uint64, read int) *nodepb.FullTextStatus {
		t.Helper()
		ocr.ReadAll(t)
		v, err := ocr.Show(officer, &nodepb.ShowFullTextRequest{})
		if err != nil || v.GetState() != state || v.GetWaitingPages() != waiting || ocr.Pages != read {
			t.Fatalf("%v, %v after %d pages; want %s with %d waiting after %d", v, err, ocr.Pages, state, waiting, read)
		}
		return v
	}
	unread := func(pages uint64) {
		t.Helper()
		r, err := opening.Server{Service: c.Openings}.List(officer, &nodepb.ListOpeningsRequest{})
		if err != nil || r.GetItems()[0].GetItem().GetUnreadPages() != pages || r.GetItems()[1].GetItem().GetUnreadPages() != 0 {
			t.Errorf("the opening review has %v, %v; want %d unread pages of the first item", r, err, pages)
		}
	}

	ocr.Busy = true
	if v := want("yielding", 4, 0); v.GetSecondsPerPage() != 0 || hitsFor(t, c, "普通正文") != 1 {
		t.Errorf("%v; want no rate before a page is read, and ordinary text found", v)
	}
	unread(4)
	ocr.Busy, ocr.AfterPage = false, func() { ocr.Busy = true }
	want("yielding", 3, 1)
	ocr.Busy, ocr.AfterPage = false, func() { must(t, errorOf(ocr.Pause(officer, nil))) }
	want("paused", 2, 2)
	ocr = c.WithOCR() // as after a restart
	want("paused", 2, 0)

	hour := time.Now().In(beijing.Zone).Hour()
	later := []string{"6-9", "18-21"}[1-hour/12]
	must(t, errorOf(ocr.Limit(officer, &nodepb.FullTextLimits{Hours: later})))
	must(t, errorOf(ocr.Resume(officer, nil)))
	want("outside_hours", 2, 0)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
		Id: "330000/other", Authority: "330000", Name: "别的单位", PublicKey: bytes.Repeat([]byte{7}, 32),
		CredentialSha256: bytes.Repeat([]byte{8}, 32), CredentialUntilMillis: time.Now().Add(time.Hour).UnixMilli(),
	}}}})
	must(t, errorOf(ocr.Limit(officer, &nodepb.FullTextLimits{Units: []string{"330000/other"}})))
	if v := want("idle", 0, 0); v.GetOtherPages() != 2 {
		t.Errorf("%v; want two pages of other units", v)
	}
	wantErrors(t, []refusal{
		{"hours that are none", errorOf(ocr.Limit(officer, &nodepb.FullTextLimits{Hours: "night"})), rpc.ErrInvalid},
		{"a pause by another centre", errorOf(ocr.Pause(officerOf(t, "330100"), nil)), rpc.ErrDenied},
	})
	must(t, errorOf(ocr.Limit(officer, &nodepb.FullTextLimits{Units: []string{"330000/unit"}})))
	if v := want("idle", 0, 2); v.GetPages() != 4 || hitsFor(t, c, "海塘 水闸 泵站") != 1 {
		t.Errorf("%v; want four pages, and their text found", v)
	}
	unread(1) // the illegible one

	c.Delivered(t, intake.Record{Title: "再次移交"}, map[string]string{"同一文件.txt": servicetest.Scanned("海塘", "水闸", "", "泵站")})
	c.ListItems(t)
	if want("idle", 0, 2); hitsFor(t, c, "泵站") != 2 {
		t.Error("an unchanged file of a new record has no text")
	}
}

func TestALargeRecordIsIndexedBehindOtherWork(t *testing.T) {
	t.Parallel()
	c, files := servicetest.NewCentre(t), map[string]string{}
	for i := range 201 {
		files[string(rune('一'+i))+".txt"] = "大批"
	}
	c.Delivered(t, intake.Record{Title: "大批"}, files)
	c.Delivered(t, intake.Record{Title: "单件"}, map[string]string{"a.txt": "单件"})
	c.ListItems(t)
	ocr, officer := c.WithOCR(), c.Caller(t, "registrar", identity.Registrar)
	for _, want := range []uint64{1, 202} {
		ocr.Busy = want == 1
		c.Indexed(t, ocr.Service)
		if items, _, err := ocr.Total(officer); items != want || err != nil {
			t.Errorf("busy %t: %d items, %v; want %d", ocr.Busy, items, err, want)
		}
	}
}

func TestAMarkOnALaterPageWithholdsItsItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	c := v.Centre
	officer, unit, ocr := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "unit", identity.Registrant), c.WithOCR()
	rec := scannedRecord(t, c, "海塘", "水闸", servicetest.MarkedPage, servicetest.MarkedPage)
	id, openings := servicetest.ItemID(rec, 1), opening.Server{Service: c.Openings}
	c.Transferred(t, rec.GetNumber())
	c.Indexed(t, ocr.Service)
	listed, err := openings.List(officer, &nodepb.ListOpeningsRequest{})
	must(t, err)
	decision := &nodepb.DecideOpeningRequest{Decision: "opened", Reason: "期满"}
	for _, x := range listed.GetItems() {
		decision.Items = append(decision.Items, x.GetItem())
	}
	must(t, errorOf(openings.Decide(officer, decision)))
	look := func(path, item string) error {
		return errorOf(c.Viewer.RecordPage(officer, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: path, WithheldItem: item}))
	}
	check := func(when string, withheld bool) {
		t.Helper()
		c.Indexed(t, ocr.Service)
		total, _, errTotal := ocr.Total(officer)
		opened, errOpened := openings.List(officer, &nodepb.ListOpeningsRequest{State: "opened"})
		file := &receivedFile{ctx: officer}
		due, errDue := ocr.Due(officer)
		must(t, errors.Join(errTotal, errOpened, errDue, openings.Publish(&nodepb.PublishCatalogueRequest{Fields: []string{"title"}}, file)))
		sorted, err := search.Server{Service: c.Search}.List(unit, &nodepb.ListItemsRequest{Order: "title"})
		must(t, errors.Join(err, look("B.txt", "")))
		_, errReader := retrieval.ReadersServer{Service: c.Retrieval}.Check(officer, &nodepb.CheckReaderRequest{Items: []string{id}})
		for what, closed := range map[string]bool{
			"search": hitsFor(t, c, "章程") == 0, "search by code": hitsFor(t, c, "A") == 0, "sorted list": len(sorted.GetHits()) == 1,
			"count": total == 1, "opening": len(opened.GetItems()) == 1, "public catalogue": !strings.Contains(unzipped(t, file.Bytes(), "rows.js"), "章程"),
			"viewer": errors.Is(look("A.txt", ""), visibility.ErrWithheld), "reader": errors.Is(errReader, visibility.ErrWithheld),
			"inbox": len(due) == 1, "page in question": look("A.txt", id) == nil,
		} {
			if closed != withheld {
				t.Errorf("%s: %s treats it as withheld: %t", when, what, closed)
			}
		}
	}
	answer := func(answer string, marks ...string) error {
		return errorOf(ocr.Answer(officer, &nodepb.AnswerMarksRequest{Item: id, Marks: marks, Answer: answer, Reason: "已解密"}))
	}
	check("unread", false)

	c.FailProposals(rpc.ErrNoLeader)
	ocr.ReadAll(t)
	if _, err := ocr.RegisterQuestions(t.Context()); err == nil {
		t.Error("registered without a quorum")
	}
	c.FailProposals(nil)
	check("not registered yet", true)
	if hitsFor(t, c, "海塘") > 0 || !errors.Is(look("B.txt", id), rpc.ErrDenied) {
		t.Error("its text is found, or its question opens another file")
	}
	must(t, errorOf(ocr.RegisterQuestions(t.Context())))
	must(t, os.RemoveAll(c.Config.Path("items")))
	if err := look("A.txt", ""); !errors.Is(err, visibility.ErrWithheld) {
		t.Errorf("without an index: %v", err)
	}
	check("in a new index", true)

	if _, omitted := v.fill("r", 0); !maps.Equal(omitted, map[string]uint64{"withheld": 1}) {
		t.Errorf("a readable set omits %v", omitted)
	}
	got := c.Restored(t, v.ctx, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{rec.GetNumber()}}, Reason: "查阅"})
	if len(got.Missing) != 1 || got.Missing[0].GetPath() != "data/A.txt" {
		t.Errorf("a custodian's restore lacks %v; want the withheld file", got.Missing)
	}

	ocr.ReadAll(t)
	status, err := ocr.Show(officer, &nodepb.ShowFullTextRequest{Item: id})
	must(t, err)
	marks := status.GetWithheld()[0].GetMarks()
	if len(marks) != 2 || marks[0].GetPage() != 3 || marks[1].GetPath() != "A.txt" {
		t.Fatalf("marks %v; want those on pages 3 and 4", marks)
	}
	byUnit := errorOf(c.Viewer.RecordPage(unit, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: "A.txt", WithheldItem: id}))
	wantErrors(t, []refusal{
		{"an unknown answer", answer("maybe", marks[0].GetId()), rpc.ErrInvalid},
		{"an answer for no mark", answer("cleared", "9.9.9"), rpc.ErrState},
		{"a unit at the page in question", byUnit, rpc.ErrDenied},
	})
	must(t, answer("cleared", marks[0].GetId()))
	check("one of two is cleared", true)
	must(t, answer("confirmed", marks[1].GetId()))
	must(t, os.RemoveAll(c.Config.Path("items")))
	check("confirmed", true)
	if due, err := ocr.Due(officer); err != nil || due[0].GetKind() != "classified" {
		t.Errorf("after the confirmation: %v, %v", due, err)
	}
	must(t, answer("cleared", marks[1].GetId()))
	check("cleared", false)
	must(t, os.RemoveAll(c.Config.Path("items")))
	ocr.ReadAll(t)
	if check("read again", false); hitsFor(t, c, "海塘") != 1 {
		t.Error("its text is not found")
	}
}

func TestAUnitGetsItsWithheldItemBackAndABlockEndsTheQuestion(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	officer, unit, ocr := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "unit", identity.Registrant), c.WithOCR()
	rec := scannedRecord(t, c, "独一无二的海塘", servicetest.MarkedPage)
	ocr.ReadAll(t)
	use := c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{rec.GetNumber()}}))
	if got := c.Restored(t, unit, &nodepb.RestoreRequest{Use: use}); len(got.Missing) > 0 {
		t.Errorf("the unit's restore lacks %v", got.Missing)
	}
	use = c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Items: []string{servicetest.ItemID(rec, 1)}}))
	if err := c.Items().Get(&nodepb.GetItemsRequest{Use: use}, &refusedItems{ctx: unit}); !errors.Is(err, visibility.ErrWithheld) {
		t.Errorf("the download of the item: %v", err)
	}
	c.Block(t, rec.GetNumber())
	c.Indexed(t, ocr.Service)
	v, err := ocr.Show(officer, &nodepb.ShowFullTextRequest{})
	if err != nil || len(v.GetWithheld()) > 0 || v.GetPages() > 0 {
		t.Errorf("after the block: %v, %v", v, err)
	}
	files, err := os.ReadDir(c.Config.Path("items"))
	must(t, err)
	for _, f := range files {
		if b, _ := os.ReadFile(c.Config.Path("items", f.Name())); bytes.Contains(b, []byte("独一无二")) || bytes.Contains(b, []byte("机密")) {
			t.Errorf("%s still has what OCR has read", f.Name())
		}
	}
}

func TestAMarkThatWasClearedBeforeAcceptanceIsNotAskedAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.restartWithOCR(t, new(int))
	id := c.Received(t, scanOf("机密★10年\n"+servicetest.Scanned(servicetest.MarkedPage, "海塘", servicetest.MarkedPage)))
	c.inspectOnce(t, id)
	must(t, c.Pipeline.Confirm(id, "X-2", "pass", c.Officer("registrar"), "已解密"))
	must(t, c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
	c.Register(t)
	c.ListItems(t)
	ocr := c.WithOCR()
	ocr.ReadAll(t)
	asked := &nodepb.ShowFullTextRequest{Item: servicetest.ItemID(c.RecordsOf(t, id)[0], 1)}
	v, err := ocr.Show(c.Caller(t, "registrar", identity.Registrar), asked)
	must(t, err)
	onThird := func(m *nodepb.FoundMark, page uint32) bool { return m.GetPage() == page }
	if len(v.GetWithheld()) != 1 || !slices.EqualFunc(v.GetWithheld()[0].GetMarks(), []uint32{3}, onThird) {
		t.Errorf("%v; want a question about the third page alone", v.GetWithheld())
	}
}

type refusedItems struct {
	nodepb.Items_GetServer
	ctx context.Context
}

func (r *refusedItems) Context() context.Context         { return r.ctx }
func (r *refusedItems) Send(*nodepb.GetItemsReply) error { return errors.New("it was sent") }

func unzipped(t *testing.T, archive []byte, name string) string {
	z, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	must(t, err)
	b, err := fs.ReadFile(z, name)
	must(t, err)
	return string(b)
}
