package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/life"
)

func TestTheCounterLeavesOutUnnumberedLeaves(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for cells, checked := range map[string]bool{"3,": true, ",人工确认": true, "5,": false} {
		c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
			"目录.csv": "档号,题名,日期,文件名,页号,共用文件页码,案卷级未编页,案卷级卷内页数,案卷级页码核对\n" +
				"A,章程,19900305,卷.pdf,1,2-3,前1后1," + cells + "\nB,通知,19900305,卷.pdf,3,4-4,前1后1," + cells + "\n",
			"卷.pdf": string(volumePDF()),
		})
		(&testCentre{c.Centre}).staffMember(t, "wang", identity.Custodian)
		c.open(c.id(1))

		u := c.serve(c.id(1))
		if wantEqual(t, "served at once with "+cells, u.GetOpened(), checked); checked {
			wantEqual(t, "the reader gets", c.gets(u.GetId()), "1/2")
		}
	}
}

func TestItemsImportedWithoutCodesAreNotImportedAgain(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	catalogue := filepath.Join(h.folder, "目录.csv")
	must(t, os.MkdirAll(h.folder, 0o700), os.WriteFile(filepath.Join(h.folder, "J1-1998-1.txt"), []byte("正文"), 0o600),
		os.WriteFile(catalogue, []byte("全宗号,年度,件号,题名,保管期限\nJ1,1998,1,甲,永久\nJ1,1998,2,乙,永久\n"), 0o600))
	h.register()
	plan := func(codeFrom string) {
		planned, err := h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Id: h.id, Settings: &nodepb.ImportSettings{
			Folder: h.folder, Catalogues: []string{catalogue}, WithoutFiles: true, CodeFrom: codeFrom,
		}})
		must(t, err)
		h.id = planned.GetId()
		h.planAll()
	}

	plan("-")
	h.start()
	h.run()
	plan("")
	h.want("planned 2/0/0/0")
	plan("{全宗号}-{年度}-{件号:4}")
	h.want("planned 0/0/2/0 changed:2 changed:3")
}

func TestAMarkHoldsBackItsUncheckedVolume(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.put("目录.csv", "档号,题名,年度,保管期限,页号\nZ1-1-7-1,甲,1990,永久,1\nZ1-1-7-2,乙,1990,永久,3\n",
		"Z1-1-7/1.txt", "封面", "Z1-1-7/2.txt", "机密★10年\n通知\n", "Z1-1-7/3.txt", "续页", "Z1-1-7/4.txt", "报告")
	h.register()
	for range 2 { // the second run has the question from the registry
		h.plan(h.id)
		h.start()
		h.run()
		h.want("done 0/0/2/0 question:2 unchecked:2 unchecked:3")
	}

	h.answer("question", 2, "cleared")
	h.planAll()
	h.run()
	h.want("done 2/0/0/0 unchecked:2")
}

func TestAnUncheckedVolumeComesInWhole(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const catalogue = "档号,题名,年度,保管期限,页号\nZ1-1-7-1,甲,1989,永久,1\nZ1-1-7-2,%s,1990,永久,3\n"
	h := newHoldings(t, 0)
	h.put("Z1-1-7/1.txt", "报告", "Z1-1-7/2.txt", "续页", "Z1-1-7/3.txt", "机密★10年\n通知\n", "Z1-1-7/4.txt", "续页二")
	h.register()

	// Nobody has inspected the files of a row without a title.
	h.put("目录.csv", fmt.Sprintf(catalogue, ""))
	h.plan("")
	h.want("planned 0/0/2/0 bad_value:3 unchecked:2")

	// The item of the earlier year would be a record of its own.
	h.put("目录.csv", fmt.Sprintf(catalogue, "乙"))
	h.plan(h.id)
	h.start()
	h.run()
	h.want("done 0/0/2/0 question:3 unchecked:2")

	h.answer("question", 3, "cleared")
	h.planAll()
	h.run()
	h.want("done 2/0/0/0 unchecked:2")
	wantEqual(t, "records", len(h.records()), 1)
	for _, g := range h.show().GetGroups() {
		wantEqual(t, fmt.Sprint("registered items of ", g.GetYear()), g.GetRegisteredItems(), 1)
	}
}

func TestALostRecordComesBackAsAnEarlierReleaseReadIt(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.put("目录.csv", "案卷档号,档号,题名,年度,保管期限\nJ1-1-7,WS-1,窦建平"+strings.Repeat("a", 256)+",1990,永久\nJ1-1-7,WS-2,王\uE000\x00,1990,永久\n", "WS-1.txt", "甲", "WS-2.txt", "乙")
	h.register()
	misread := strings.NewReplacer("窦建平", "\xF1\xBC\xBD\xA8\xC6\xBD", "\uE000", "\uFFFD\x00")
	h.registerAsRelease04(func(items []*importplan.Item) {
		for _, it := range items {
			it.Metadata = slices.DeleteFunc(it.Metadata, func(e intake.Element) bool { return e.Name == "全宗号" })
			for i := range it.Metadata {
				it.Metadata[i].Value = misread.Replace(it.Metadata[i].Value)
			}
		}
	})

	fixture.Until(t, "the quarantine no longer has the files", func() bool {
		return len(h.Ingest.PendingImports()) == 0 && len(h.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Registered}, Unfreed: true})) == 0
	})
	lost := h.records()[0]
	h.LosePacks(t)
	h.Losses.Mark(lost, true)
	h.plan(h.id)
	h.start()
	fixture.Until(t, "the damaged repository is closed", func() bool { return h.imports.RunAll(h.ctx) == nil })
	if h.Losses.Has(lost.GetNumber()) {
		t.Errorf("the record is still lost: %v", h.problems(""))
	}
}

func TestALateMarkWithholdsItsUncheckedVolume(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for lastPages, shown := range map[string]string{"3": "丁 丙", "3-4": "丁 丙 乙"} {
		h := newHoldings(t, 0)
		h.put("目录.csv", "档号,题名,年度,保管期限,页号\nZ1-1-7-1,甲,1990,永久,1\nZ1-1-7-2,乙,1990,永久,"+lastPages+
			"\nZ1-1-8-1,丙,1990,永久,1\nZ1-1-8-2,丁,1990,永久,3\n",
			"Z1-1-7/1.txt", "封面", "Z1-1-7/2.txt", servicetest.Scanned(servicetest.MarkedPage), "Z1-1-7/3.txt", "续页", "Z1-1-7/4.txt", "报告",
			"Z1-1-8/1.txt", "海塘", "Z1-1-8/2.txt", "水闸", "Z1-1-8/3.txt", "泵站", "Z1-1-8/4.txt", "堤防")
		h.register()
		h.importAll()
		h.ListItems(t)

		officer, ocr := h.Caller(t, "registrar", identity.Registrar), h.WithOCR()
		ocr.ReadAll(t)
		index := h.SearchConfig(&h.Services.Parts).Index
		asked, err := index.Questions(officer, false, 1)
		if must(t, err); len(asked) == 0 {
			t.Fatal("the mark is not found")
		}
		marked, err := h.Ledger.State().RecordBySeq(asked[0].Record) // the volumes are registered in any order
		must(t, err)

		want := func(titles string) {
			t.Helper()
			wantEqual(t, "found with "+lastPages, (&testCentre{h.Centre}).titlesFound(t, officer, &nodepb.ListItemsRequest{}), titles)
			withheld, err := h.Search.Withheld(officer, marked)
			must(t, err)
			wantEqual(t, "withheld with "+lastPages, len(withheld), 4-len(strings.Fields(titles)))
		}
		want(shown)

		// The index of an earlier release hides only the marked item.
		must(t, index.PutQuestion(officer, itemindex.Question{Record: marked.GetSeq(), Ordinal: 2}))
		must(t, errorOf(h.WithOCR().RegisterQuestions(officer)))
		want(shown)

		status, err := ocr.Show(officer, &nodepb.ShowFullTextRequest{})
		if must(t, err); len(status.GetWithheld()) != 1 {
			t.Fatalf("officers are asked %v; want one question", status.GetWithheld())
		}
		q := status.GetWithheld()[0]
		must(t, errorOf(ocr.Answer(officer, &nodepb.AnswerMarksRequest{Item: q.GetId(), Marks: []string{q.GetMarks()[0].GetId()}, Answer: "cleared", Reason: "已解密"})))
		want("丁 丙 乙 甲")
	}
}

// newSplitVolumes has two unchecked volumes, each with an item in each of two records. The first item has a mark that OCR will find.
func newSplitVolumes(t *testing.T) *holdings {
	h := newHoldings(t, 0)
	h.put("目录.csv", "档号,题名,年度,保管期限,页号\nZ1-1-7-1,甲,1990,永久,1\nZ1-1-7-2,乙,1991,永久,3-4\nZ1-1-8-1,丙,1990,永久,1\nZ1-1-8-2,丁,1991,永久,3-4\n",
		"Z1-1-7/1.txt", "封面", "Z1-1-7/2.txt", servicetest.Scanned(servicetest.MarkedPage), "Z1-1-7/3.txt", "续页", "Z1-1-7/4.txt", "报告",
		"Z1-1-8/1.txt", "海塘", "Z1-1-8/2.txt", "水闸", "Z1-1-8/3.txt", "泵站", "Z1-1-8/4.txt", "堤防")
	h.register()
	h.registerAsRelease04(func(items []*importplan.Item) { // which divided unchecked volumes by year too
		for _, it := range items {
			for i, e := range it.Metadata {
				it.Metadata[i].Value = strings.Replace(e.Value, "3-4", "3", 1)
			}
		}
	})
	h.ListItems(t)
	wantEqual(t, "records", len(h.records()), 2)
	return h
}

func TestAMarkInACancelledRecordWithholdsTheRestOfItsVolume(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newSplitVolumes(t)
	marked, other, officer := h.records()[0], h.records()[1], h.Caller(t, "registrar", identity.Registrar)
	h.Indexed(t, h.Search)

	// Release 0.5 asked only about the marked item.
	earlier := ledger.SignedEvents[map[string]any]{Outbox: h.Outbox, Keys: h.Keys, Kind: life.MarkReviewed, Domain: "dengbei/mark/v1"}
	q := itemindex.Question{Record: marked.GetSeq(), Ordinal: 1, Marks: []itemindex.Mark{{Place: itemindex.Place{File: 1, Page: 1}}}, Registered: true}
	asked, err := earlier.New(q.Record, map[string]any{"state": "open", "item": q.Ordinal, "marks": q.Marks}, ledger.SystemActor, "")
	must(t, err)
	h.Propose(t, asked)
	must(t, h.SearchConfig(&h.Services.Parts).Index.PutQuestion(officer, q))

	prepared, err := h.RecordsServer().PrepareCancellation(officer, &nodepb.PrepareCancellationRequest{Number: marked.GetNumber(), Reason: "误登"})
	must(t, err)
	decision := &nodepb.CancelRequest{Number: marked.GetNumber(), Seed: prepared.GetRecord().GetCancellation().GetSeed()}
	must(t, errorOf(h.RecordsServer().Cancel(h.Caller(t, "deputy", identity.Registrar), decision)))
	h.Indexed(t, h.Search)

	must(t, errorOf(h.WithOCR().RegisterQuestions(officer))) // as after the upgrade
	wantEqual(t, "found", (&testCentre{h.Centre}).titlesFound(t, officer, &nodepb.ListItemsRequest{}), "丁")
	withheld, err := h.Search.Withheld(officer, other)
	if must(t, err); !withheld.Has(1) || withheld.Has(2) {
		t.Errorf("withheld are %v; want only the item of the marked volume", withheld)
	}
}

func TestALateMarkWithholdsAVolumeInSeveralRecords(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for answer, shown := range map[string]int{"cleared": 4, "confirmed": 2} {
		h := newSplitVolumes(t)
		officer, ocr := h.Caller(t, "registrar", identity.Registrar), h.WithOCR()
		want := func(when string, shown int) {
			t.Helper()
			must(t, errorOf(h.WithOCR().RegisterQuestions(officer))) // as after a restart
			wantEqual(t, "found "+when, len(strings.Fields((&testCentre{h.Centre}).titlesFound(t, officer, &nodepb.ListItemsRequest{}))), shown)
			withheld, err := h.Search.Withheld(officer, h.records()[1])
			must(t, err)
			wantEqual(t, "withheld "+when, withheld.Has(1), shown < 4)
		}
		ocr.ReadAll(t)
		want("at first", 2)

		id := h.records()[0].GetNumber() + "-0001"
		must(t, errorOf(ocr.Answer(officer, &nodepb.AnswerMarksRequest{Item: id, Marks: []string{"1.0.1"}, Answer: answer, Reason: "已核实"})))
		want("when "+answer, shown)
	}
}
