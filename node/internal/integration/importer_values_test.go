package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func TestAChangedCatalogueStopsAnImportUntilItIsPlannedAgain(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 3)
	h.register()
	h.plan("")
	h.row(2, "题名2号", "机密")
	wantErrors(t, []refusal{
		{"the first officer", h.imports.CheckStart(h.ctx, h.request()), rpc.ErrState},
		{"the second officer", errorOf(h.imports.Start(h.ctx, h.request())), rpc.ErrState},
	})

	h.row(2, "题名2号", "公开")
	h.plan(h.id)
	h.start()
	catalogue := filepath.Join(h.folder, "目录.csv")
	before, err := os.Stat(catalogue)
	must(t, err)
	h.row(2, "题名2号", "机密") // of the same size and time
	must(t, os.Chtimes(catalogue, before.ModTime(), before.ModTime()))
	if err := h.imports.RunAll(h.ctx); err == nil {
		t.Error("the run has ended without an error")
	}

	h.restart()
	h.run()
	h.want("planned 0/3/0/0")
	if why := h.show().GetWhy(); !strings.Contains(why, "目录.csv") {
		t.Errorf("the cause is %q; want it to name the catalogue", why)
	}

	h.plan(h.id)
	h.start()
	h.run()
	h.wantOnce(1, 3)
}

func TestTheSecondOfficerIsShownTheReadings(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 3)
	h.row(2, "题名2号", "0")
	h.row(3, "题名3号", "内部")
	h.plan("")
	h.want("planned 0/2/1/0 bad_value:3")
	must(t, h.imports.CheckStart(h.ctx, h.request())) // as a client of release 0.4 sends it

	settings := h.show().GetSettings()
	settings = &nodepb.ImportSettings{Folder: settings.GetFolder(), Catalogues: settings.GetCatalogues(),
		Values: []*nodepb.ImportValue{{Heading: "密级", Value: "0", Means: "公开"}}}
	must(t, errorOf(h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Id: h.id, Settings: settings})))
	h.planAll()
	h.want("planned 0/3/0/0")

	request := func(change func(*nodepb.StartImportRequest)) *nodepb.StartImportRequest {
		req, shown := h.request(), h.show()
		req.Readings, req.ToConfirm = shown.GetReadings(), shown.GetToConfirm()
		change(req)
		return req
	}
	check := func(change func(*nodepb.StartImportRequest)) error {
		return h.imports.CheckStart(h.ctx, request(change))
	}
	wantErrors(t, []refusal{
		{"without the readings", check(func(r *nodepb.StartImportRequest) { r.Readings = nil }), rpc.ErrState},
		{"with other readings", check(func(r *nodepb.StartImportRequest) { r.Readings.DueItems++ }), rpc.ErrState},
		{"with nothing to confirm", check(func(r *nodepb.StartImportRequest) { r.ToConfirm = nil }), rpc.ErrState},
	})
	whole := request(func(*nodepb.StartImportRequest) {})
	must(t, h.imports.CheckStart(h.ctx, whole))
	if got := dualcontrol.Sentence("zh-CN", "Imports/Start", whole, "330000", func(string) string { return "" }); !strings.Contains(got, "“密级:0=公开”") {
		t.Errorf("the second officer reads %s; want the mapping in it", got)
	}

	examples, err := h.imports.Examples(h.ctx, &nodepb.ImportRequest{Id: h.id})
	if must(t, err); len(examples.GetExamples()) != 2 {
		t.Fatalf("the examples are %v; want the two that are not restricted", examples)
	}
	x := examples.GetExamples()[0]
	if page, err := h.imports.Page(h.ctx, &nodepb.ImportPageRequest{Id: h.id, Item: x.GetItem(), Path: x.GetFirstPath()}); len(page.GetJpeg()) == 0 {
		t.Errorf("the first page of an example: %v, %v", page.GetProblem(), err)
	}
	if _, err := h.imports.Page(h.ctx, &nodepb.ImportPageRequest{Id: h.id, Item: x.GetItem(), Path: holdingCode(3) + "/001.txt"}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a page of the restricted item: %v; want it refused", err)
	}
}

func TestAnExampleDoesNotShowAnExcludedFile(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 1)
	h.register()
	h.row(1, "题名1号（机密）", "无")
	h.plan("")
	h.answer("question", 2, "confirmed")

	h.write(2, "正文1") // the same file under another code
	h.row(2, "题名2号", "无")
	h.plan(h.id)
	examples, err := h.imports.Examples(h.ctx, &nodepb.ImportRequest{Id: h.id})
	if must(t, err); len(examples.GetExamples()) != 1 {
		t.Fatalf("the examples are %v; want the new item", examples)
	}
	x := examples.GetExamples()[0]
	if _, err := h.imports.Page(h.ctx, &nodepb.ImportPageRequest{Id: h.id, Item: x.GetItem(), Path: x.GetFirstPath()}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("its page: %v; want it refused", err)
	}
}
