package integration

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func TestAConversionStaysARenditionThroughAnAmendment(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	files := map[string]string{"目录.csv": "档号,题名\nA,章程\nB,通知\nC,名册\n", "A.txt": "A'", "B.txt": "B'", "C.txt": "C'"}
	converted := f.Delivered(t, intake.Record{Title: "转换件", Form: "table", Converts: f.first.GetNumber()}, files)
	f.settle()
	f.row("B").page = "b2"
	f.amend()
	f.addScan("C", "sharp", true)

	var got []string
	must(t, f.Lists.EachCurrent(f.staff, converted, func(c *itemlist.Current) error {
		replaced, err := c.Replaced()
		if !c.Item.Accompanying {
			got = append(got, fmt.Sprint(c.Item.Code, " ", c.IsRendition(), " ", replaced))
		}
		return err
	}))
	wantEqual(t, "each is a rendition, and is replaced", fmt.Sprint(got), "[A true false B true true C true true]")

	f.Indexed(t, f.Search)
	wantInHoldings(t, f.Centre, "名册 章程 通知")
}

func TestAnItemIsConvertedWithThePagesThatItHasNow(t *testing.T) {
	fixture.Slow(t)
	if _, err := exec.LookPath("gs"); err != nil {
		t.Skip(err)
	}
	t.Parallel()
	page := func(width int) string { return string(structuretest.DrawnPDF(fmt.Sprintf("72 72 %d 100 re f", width))) }
	centre := servicetest.NewCentre(t, func(cfg *config.Config) {
		cfg.Conversion.Formats, cfg.Viewer.Timeout = []string{".pdf"}, 5*time.Minute
	})
	id := centre.Submitted(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,文件名\nA,章程,A\n", "A/1.pdf": page(100), "A/2.pdf": page(200), "A/3.pdf": page(300),
	})
	must(t, centre.Pipeline.Inspect(t.Context(), id), centre.Pipeline.Decide(id, "accept", centre.Officer("registrar"), nil))
	centre.Register(t)
	centre.ListItems(t)
	rec := centre.RecordsOf(t, id)[0]
	centre.Transferred(t, rec.GetNumber())
	c := scanningAt(t, centre, map[string]string{"目录.csv": "档号,题名\nB,通知\n", "B.txt": "二"})
	c.rec = rec

	// convert returns for each conversion of the item how many files it has, and whether it is replaced.
	convert := func() string {
		t.Helper()
		s := conversion.Server{Service: c.Conversion}
		c.Catalogued(t)
		must(t, errorOf(s.Start(c.staff, &nodepb.StartConversionRequest{Items: []string{c.id(1)}})))
		must(t, errorOf(s.Jobs()[0].Run(t.Context())))
		if run, err := s.Show(c.staff, &nodepb.ShowConversionRequest{}); err != nil || run.GetFailed()+run.GetWaiting() > 0 {
			t.Fatalf("the run is %v, %v", run, err)
		}
		fixture.Until(t, "the conversions are listed", func() bool { n, err := c.Lists.Unlisted(); return err == nil && n == 0 })
		c.Catalogued(t)

		var all []string
		for _, x := range c.show(c.id(1)).GetConversions() {
			all = append(all, fmt.Sprint(x.GetFiles(), " ", x.GetReplaced()))
		}
		return fmt.Sprint(all)
	}

	c.acceptScan(c.changePage(1, "replace", 2, "right.pdf", page(400)))
	wantEqual(t, "after a page is replaced", convert(), "[2 false 1 false]")
	wantEqual(t, "a second time", convert(), "[2 false 1 false]")
	c.acceptScan(c.changePage(1, "remove", 3))
	wantEqual(t, "after another is removed", convert(), "[1 false 2 true 1 false]")
}

func TestAConversionIsReviewedOnceItsItemIsDestroyed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 2, servicetest.Waiting(0), func(cfg *config.Config) { cfg.KeepConverted = time.Nanosecond })
	h.register()
	h.changeTerms()
	h.again()
	h.awaitLists()
	rec := h.newest()

	sub := fixture.Submission("转换")
	sub.Registrant, sub.Batch = rec.GetRegistrant(), recordinfo.ConversionBatch(item.ID{Record: rec.GetNumber(), Ordinal: 1})
	r := &sub.Records[0]
	r.Title, r.Converts, r.Metadata = "转换件", rec.GetNumber(), []intake.Element{{Name: "题名", Value: "转换件"}, {Name: "年度", Value: "1990"}}
	id, err := h.Ingest.SubmitDerived(h.ctx, sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("转换")), nil })
	must(t, err)
	fixture.Until(t, "it is inspected", func() bool { return h.State(t, id).Phase == intake.Inspected })
	must(t, h.Pipeline.Decide(id, "accept", h.Officer("deputy"), nil))
	fixture.Until(t, "it is registered", func() bool { return h.State(t, id).Phase == intake.Registered })
	h.awaitLists()

	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, h.Centre), t: t, staff: h.Caller(t, "registrar", identity.Registrar)}
	wantEqual(t, "due beside its item", c.dueForReview(), "题名1号 题名2号")
	c.Destroy(servicetest.ItemID(rec, 1))
	h.Catalogued(t)
	wantEqual(t, "due without its item", c.dueForReview(), "题名2号 转换件")

	conversion := servicetest.ItemID(h.RecordsOf(t, id)[0], 1)
	c.open(conversion)
	must(t, c.checkAtCounter(conversion))
	wantEqual(t, "the catalogue", c.published(), `addRows([["转换件"]]);`)
}

func TestARunCountsWhatARegistrarHasDecided(t *testing.T) {
	fixture.Slow(t)
	if _, err := exec.LookPath("gs"); err != nil {
		t.Skip(err)
	}
	t.Parallel()
	page := func(width int) string { return string(structuretest.DrawnPDF(fmt.Sprintf("72 72 %d 100 re f", width))) }
	c := servicetest.NewCentre(t, func(cfg *config.Config) {
		cfg.Conversion.Formats, cfg.Viewer.Timeout = []string{".pdf"}, 5*time.Minute
	})
	c.RealReports = true
	rec := c.Delivered(t, intake.Record{Title: "文书"}, map[string]string{"a.pdf": page(100), "b.pdf": page(200)})
	c.ListItems(t)
	c.Transferred(t, rec.GetNumber())
	c.Catalogued(t)

	s, staff := conversion.Server{Service: c.Conversion}, c.Caller(t, "registrar", identity.Registrar)
	wantCounts := func(want string) {
		t.Helper()
		must(t, errorOf(s.Jobs()[1].Run(t.Context())))
		run, err := s.Show(staff, &nodepb.ShowConversionRequest{})
		must(t, err)
		wantEqual(t, "registered, waiting and failed", fmt.Sprint(run.GetRegistered(), run.GetWaiting(), run.GetFailed()), want)
	}

	must(t, errorOf(s.Start(staff, &nodepb.StartConversionRequest{Records: []string{rec.GetNumber()}})))
	ended := make(chan error, 1)
	go func() { ended <- errorOf(s.Jobs()[0].Run(t.Context())) }()
	leaveToOfficer := func(s *intake.State) error { s.OfficerOnly = true; return nil }
	fixture.Until(t, "the run ends", func() bool {
		for _, x := range c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Received}}) {
			must(t, c.Pipeline.SetState(x.ID, leaveToOfficer), c.Pipeline.Inspect(t.Context(), x.ID))
		}
		return len(ended) > 0
	})
	must(t, <-ended)
	wantCounts("0 2 0")

	waiting := c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected}})
	must(t, c.Pipeline.Decide(waiting[0].ID, "accept", c.Officer("deputy"), nil))
	c.Register(t)
	wantCounts("1 1 0")
	must(t, c.Pipeline.Decide(waiting[1].ID, "refuse", c.Officer("deputy"), []string{"不需要"}))
	wantCounts("1 0 1")
}
