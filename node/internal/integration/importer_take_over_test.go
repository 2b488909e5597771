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

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/reconciliation"
	"dengbei/registry/registrypb"
)

func importedHoldings(t *testing.T, items int) *holdings {
	h := newHoldings(t, items)
	h.register()
	h.plan("")
	h.start()
	h.run()
	h.plan(h.id)
	return h
}

func (h *holdings) takeOverRequest() *nodepb.TakeOverRequest {
	v := h.show()
	return &nodepb.TakeOverRequest{
		Id: h.id, Name: v.GetSettings().GetName(), Plan: v.GetPlan(), Items: uint64(len(h.problems("changed"))), Reason: "复核", Changes: v.GetChanges(),
	}
}

// takeOver compares the items that are corrected and scanned, and why the others are left.
func (h *holdings) takeOver(want string) {
	h.t.Helper()
	h.takeOverAs(h.takeOverRequest(), want)
}

// takeOverBack is takeOver by officers who ask for the values and files that items have had before.
func (h *holdings) takeOverBack(want string) {
	h.t.Helper()
	req := h.takeOverRequest()
	req.WithEarlier = true
	h.takeOverAs(req, want)
}

func (h *holdings) takeOverAs(req *nodepb.TakeOverRequest, want string) {
	h.t.Helper()
	must(h.t, errorOf(h.imports.TakeOver(call.WithApprover(h.ctx, "registrar"), req)))
	h.restart()
	fixture.Until(h.t, "the take-over ends", func() bool {
		err := h.imports.RunAll(h.ctx)
		if !errors.Is(err, rpc.ErrNotPublished) {
			must(h.t, err)
		}
		return err == nil
	})
	h.planAll()

	v := h.show().GetTakeOver()
	got := fmt.Sprintf("%d/%d", v.GetCorrected(), v.GetScanned())
	for _, left := range v.GetFirstLeft() {
		got += " " + left.GetReason()
	}
	if v.GetOutdated() {
		got += " outdated"
	}
	if got != want || v.GetRunning() {
		h.t.Fatalf("the take-over is %v; want %q", v, want)
	}
}

// recordOfFirst returns the record of the first three items, which need not be the first to be registered.
func (h *holdings) recordOfFirst() *registrypb.Record {
	all := h.records()
	return all[slices.IndexFunc(all, func(rec *registrypb.Record) bool {
		found, err := h.Lists.FindCurrent(h.ctx, rec, 1)
		return err == nil && found[0].Item.Code == holdingCode(1)
	})]
}

func (h *holdings) wantTitle(ordinal int, want string) {
	h.t.Helper()
	found, err := h.Lists.FindCurrent(h.ctx, h.recordOfFirst(), ordinal)
	if must(h.t, err); found[0].Item.Title != want {
		h.t.Errorf("item %d has the title %q; want %q", ordinal, found[0].Item.Title, want)
	}
}

func (h *holdings) wantAgreement() {
	h.t.Helper()
	signed, err := h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(h.t, err)
	policy, err := h.Ledger.State().Policy()
	must(h.t, err)
	if r, err := reconciliation.Verify(signed.GetSigned(), policy); err != nil || r.Verdict() != reconciliation.Agrees {
		h.t.Errorf("the report is %+v, %v", r, err)
	}
}

func TestChangedItemsAreTakenOverInOneStep(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 6)
	later := time.Now().Add(time.Hour)
	h.row(1, "新题名", "无")
	h.row(2, "另一题名", "无")
	h.write(2, "正文0") // of the same size
	must(t, os.Chtimes(h.file(2), later, later), os.WriteFile(filepath.Join(filepath.Dir(h.file(3)), "002.txt"), []byte("漏页"), 0o600))
	h.plan(h.id)

	fewer := h.takeOverRequest()
	fewer.Items--
	wantErrors(t, []refusal{
		{"one officer", errorOf(h.imports.TakeOver(h.ctx, h.takeOverRequest())), rpc.ErrDenied},
		{"another count", h.imports.CheckTakeOver(h.ctx, fewer), rpc.ErrState},
	})
	h.write(4, "批准之后才改")
	h.takeOver("0/0 outdated")
	h.takeOver("2/3")
	h.want("planned 6/0/0/0")
	h.wantTitle(1, "新题名")
	h.wantAgreement()
	h.wantNowhere("新题名", "002.txt", "复核")
	rec := h.recordOfFirst()
	if corrections, err := h.Ledger.State().CorrectionsOf(rec.GetSeq()); err != nil || len(corrections) != 1 || len(rec.GetScans()) != 1 {
		t.Errorf("the record has %d corrections (%v) and the scans %v; want one entry for each kind", len(corrections), err, rec.GetScans())
	}

	h.write(5, "机密★10年\n五\n")
	h.write(6, "重新扫描")
	h.row(1, "新题名", "商业秘密")
	h.plan(h.id)
	h.takeOver("1/1 desk")
	h.forget("")
	h.plan("")
	h.want("planned 5/0/1/0 changed:6")
	h.wantOnce(1, 2, 3, 4, 5, 6)

	h.write(5, "正文5")
	h.row(1, "新题名", "公开")
	h.plan(h.id)
	h.takeOver("0/0 description")
}

func TestNobodyAcceptsADamagedFileOfATakeOver(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 2)
	h.addPage(2, "002.xml", `<?xml version="1.0"?><a><b>`)
	h.plan(h.id)
	h.takeOver("0/0 desk")

	waiting := h.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected}})
	if len(waiting) != 1 {
		t.Fatalf("%d submissions wait; want the scan", len(waiting))
	}
	if err := h.Pipeline.Decide(waiting[0].ID, "accept", h.Officer("zhao"), nil); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "is damaged") {
		t.Fatalf("the acceptance: %v; want it refused for the damage", err)
	}
	must(t, h.Pipeline.Decide(waiting[0].ID, "return", h.Officer("zhao"), []string{"文件损坏"}))

	h.addPage(2, "002.xml", `<?xml version="1.0"?><a><b/></a>`)
	h.plan(h.id)
	h.takeOver("0/1")
}

func TestAnOldRowUndoesNoCorrection(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 3)
	correct := func(ordinal int, name, value string) {
		correctByHand(t, h.Centre, item.ID{Record: h.recordOfFirst().GetNumber(), Ordinal: ordinal}, name, value)
	}
	h.row(1, "目录更正", "无")
	h.plan(h.id)
	h.takeOver("1/0")
	correct(1, "题名", "手工更正")
	correct(2, "保管期限", "30年")
	correct(3, "档号", holdingCode(9))
	h.plan(h.id)
	h.want("planned 0/0/3/0 changed:2 changed:3 changed:4")
	h.wantCause(2, "“手工更正” → “目录更正”", "staff's correction stays")
	h.wantChanges("0 0 0 0 0 0")
	h.wantAgreement()

	h.rows[1] = strings.Replace(h.rows[1], "示例县人民政府", "示例县档案局", 1)
	h.row(3, "占用旧档号的另一件", "无")
	h.plan(h.id)
	h.takeOver("1/0 code")
	h.wantTitle(1, "手工更正")
	h.wantTitle(3, "题名3号")

	// Nothing but its corrected code leads from this row to the item.
	must(t, os.RemoveAll(filepath.Dir(h.file(3))))
	h.write(9, "全部重新扫描")
	h.rows[3] = strings.Replace(h.rows[3], holdingCode(3), holdingCode(9), 1)
	h.row(2, "题名2号", "无")
	h.forget("")
	h.plan("")
	h.takeOver("1/1")
	h.wantTitle(1, "手工更正")
	h.want("planned 1/0/2/0 changed:2 changed:3")
	h.wantOnce(1, 2, 9)
}

// wantChanges compares the fields that differ, are emptied and were corrected, the shortened terms, and the new and replaced scans.
func (h *holdings) wantChanges(want string) {
	h.t.Helper()
	c := h.show().GetChanges()
	if got := fmt.Sprint(c.GetFields(), c.GetEmptied(), c.GetCorrected(), c.GetShortenedTerms(), c.GetNewFiles(), c.GetReplacedScans()); got != want {
		h.t.Fatalf("the plan counts %q in %v; want %q", got, h.problems("changed"), want)
	}
}

func TestATakeOverChangesOnlyWhatTheTableSays(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 1)
	planRow := func(headings, cells string) {
		h.put("目录.csv", "档号,题名"+headings+"\n"+holdingCode(1)+",题名1号"+cells+"\n")
		h.plan(h.id)
	}
	planRow("", "")
	h.want("planned 1/0/0/0")
	h.wantAgreement()

	h.write(1, "正文0") // of the same size
	planRow(",人名,责任者,保管期限", ",欧阳某,,10年")
	h.wantChanges("3 1 0 1 1 0")
	h.wantCause(2, "人名 “” → “欧阳某”", "责任者 “示例县人民政府” → “”", "due for destruction earlier", "the content of file 1")
	h.wantNowhere("欧阳某", "示例县人民政府")
	untrue := h.takeOverRequest()
	untrue.Changes = &nodepb.ImportChangeCounts{Fields: 3}
	wantErrors(t, []refusal{{"what is emptied is concealed", h.imports.CheckTakeOver(h.ctx, untrue), rpc.ErrState}})
	h.takeOver("1/1")

	// The first catalogue and the first file bring back what was lost. 日期 has stayed, and 人名 stays.
	h.write(1, "正文1")
	h.row(1, "题名1号", "无")
	h.plan(h.id)
	h.wantChanges("2 0 2 0 1 1")
	h.takeOver("0/0 earlier")
	correctByHand(t, h.Centre, item.ID{Record: h.recordOfFirst().GetNumber(), Ordinal: 1}, "题名", "方案之后的更正")
	h.takeOverBack("0/0 unseen")
	h.wantChanges("2 0 2 0 1 1")
	h.takeOverBack("1/1")
	h.wantTitle(1, "方案之后的更正")
	h.put("目录.csv", "档号,题名,人名,保管期限\n"+holdingCode(1)+",方案之后的更正,欧阳某,永久\n")
	h.plan(h.id)
	h.want("planned 1/0/0/0")
}

func TestValuesOfATakeOverReachOnlyThoseWhoMayKnowThem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 1)
	h.row(1, "配方", "商业秘密")
	h.plan(h.id)
	req := h.takeOverRequest()
	inReview := func(ctx context.Context) bool {
		_, first := h.imports.DescribeTakeOver(ctx, req)
		return strings.Contains(fmt.Sprint(first), "配方")
	}

	if !inReview(h.ctx) || inReview(h.Caller(t, "auditor", identity.Auditor)) {
		t.Error("want the values in the review for the custodian, and not for the auditor")
	}
	if p := h.problems("changed")[0]; strings.Contains(p.GetDetail(), "配方") || p.GetChange() != nil || p.GetSealedChange() != nil {
		t.Errorf("the workbook gets %v; want no values of a trade secret", p)
	}
	if h.Block(t, h.recordOfFirst().GetNumber()); inReview(h.ctx) {
		t.Error("the review has values of a blocked record")
	}
	h.wantNowhere("配方", "题名1号")
}

func TestTheReviewOfATakeOverLeavesOutEarlierValues(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 1, (*holdings).changeTerms)
	planRow := func(cells string) {
		h.put("目录.csv", "档号,题名,责任者,保管期限\n"+holdingCode(1)+","+cells+"\n")
		h.plan(h.id)
	}
	planRow("更正的题名,档案局,永久")
	h.takeOver("1/0")

	// An older catalogue has the first title and term, and one new value.
	planRow("题名1号,水利局,30年")
	req := h.takeOverRequest()
	review := func() string {
		shown, first := h.imports.DescribeTakeOver(h.ctx, req)
		n, lines := shown.GetChanges(), fmt.Sprint(first)
		return fmt.Sprint(n.GetFields(), n.GetCorrected(), n.GetShortenedTerms(), strings.Contains(lines, "30年"), strings.Contains(lines, "earlier"))
	}
	req.WithEarlier = true
	wantEqual(t, "the review of all changes", review(), "3 3 1 true true")
	req.OnlyNew = true
	wantEqual(t, "the review with only_new", review(), "1 1 0 false false")
	req.WithEarlier, req.OnlyNew = false, false
	wantEqual(t, "the review by default", review(), "1 1 0 false false")

	h.takeOverAs(req, "1/0 earlier")
	if it := h.current(1).Item; it.Title != "更正的题名" || it.Author != "水利局" || it.Retention != item.Permanent {
		t.Errorf("the item is %+v; want only the author changed, as in the review", it)
	}
}

func TestATakeOverGivesItemsTheLabelOfTheirVolume(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.put("目录.csv", "档号,题名,年度,保管期限\nZ1-7-1,甲,1990,永久\n", "Z1-7/1/1.txt", "正文")
	planVolume := func(label string) {
		h.put("案卷目录.csv", "档号,题名,保管期限,密级\nZ1-7,七卷,永久,"+label+"\n")
		planned, err := h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Id: h.id, Settings: &nodepb.ImportSettings{
			Folder: h.folder, Catalogues: []string{filepath.Join(h.folder, "目录.csv"), filepath.Join(h.folder, "案卷目录.csv")},
		}})
		must(t, err)
		h.id = planned.GetId()
		h.planAll()
	}
	h.register()
	planVolume("")
	h.start()
	h.run()
	h.awaitLists()
	c := newItemDesk(t, h.Centre)
	c.rec = h.newest()
	c.open(c.id(1))
	wantEqual(t, "the item is opened", c.show(c.id(1)).GetOpened(), true)

	planVolume("内部")
	h.takeOver("1/0")
	if x := c.show(c.id(1)); !x.GetRestricted() || x.GetOpened() {
		t.Errorf("the item is %v; want it restricted, and no longer opened", x)
	}
}
