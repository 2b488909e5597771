package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
	"dengbei/registry/reconciliation"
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
	return &nodepb.TakeOverRequest{Id: h.id, Name: v.GetSettings().GetName(), Plan: v.GetPlan(), Items: uint64(len(h.problems("changed"))), Reason: "复核"}
}

// takeOver compares the items that are corrected and scanned, and why the others are left.
func (h *holdings) takeOver(want string) {
	h.t.Helper()
	must(h.t, errorOf(h.imports.TakeOver(call.WithApprover(h.ctx, "registrar"), h.takeOverRequest())))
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
	h.want("planned 3/0/0/0")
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
	h.want("planned 2/0/1/0 changed:4")
	h.takeOver("1/1")
	h.want("planned 3/0/0/0")
	h.wantOnce(1, 2, 9)
}
