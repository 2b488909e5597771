package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/papers/reconciliation"
)

// damageAnswer returns the request to take in the item in row 3.
func (h *holdings) damageAnswer() *nodepb.AnswerImportRequest {
	h.t.Helper()
	all := h.problems("inspection")
	items := []string{all[slices.IndexFunc(all, func(p *nodepb.ImportProblem) bool { return p.GetRow() == 3 })].GetItem()}
	out, err := h.imports.KeptOut(h.ctx, &nodepb.KeptOutRequest{Id: h.id, Items: items})
	must(h.t, err)
	return &nodepb.AnswerImportRequest{Id: h.id, Items: items, Answer: "cleared", Reason: "仅存此份", KeptOut: out.GetKeptOut()}
}

func TestTwoOfficersTakeADamagedItemIn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const cut = `<?xml version="1.0"?><a><b>`
	h := imported(t, 3, func(h *holdings) {
		h.addPage(2, "002.xml", cut+"甲")
		h.addPage(2, "003.zip", zipOf(t, "内.xml", cut))
		h.addPage(3, "002.xml", cut+"丙")
		h.addPage(3, "003.xml", `<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x SYSTEM "b.xml">]><a>&x;</a>`)
	})
	h.want("done 1/0/2/0 inspection:3 inspection:4")
	for _, p := range h.problems("inspection") {
		if p.GetDamaged() != (p.GetRow() == 3) {
			t.Errorf("%v; want an offer only for the item that is merely damaged", p)
		}
	}

	approved, first, unstated := call.WithApprover(h.ctx, "registrar"), h.damageAnswer(), h.damageAnswer()
	unstated.KeptOut = nil
	wantErrors(t, []refusal{
		{"one officer", errorOf(h.imports.Answer(h.ctx, first)), rpc.ErrDenied},
		{"the damage is concealed", errorOf(h.imports.Answer(h.ctx, unstated)), rpc.ErrState},
	})
	must(t, errorOf(h.imports.Answer(approved, first)))
	h.addPage(2, "002.xml", cut+"乙")
	h.run()
	h.want("done 1/0/2/0 inspection:3 inspection:4")
	wantErrors(t, []refusal{{"the approval of other bytes", errorOf(h.imports.Answer(approved, first)), rpc.ErrState}})

	must(t, errorOf(h.imports.Answer(approved, h.damageAnswer())))
	h.restart()
	h.run()
	h.want("done 1/0/2/0 inspection:4 question:3")
	h.answer("question", 3, "cleared")
	h.run()
	h.wantOnce(1, 2)
	h.wantNowhere("仅存此份")
	h.wantDamageStated()
}

// wantDamageStated looks at what is said of the only item of the second record, once its import is forgotten.
func (h *holdings) wantDamageStated() {
	t, rec := h.t, h.records()[1]
	h.forget("")
	h.plan("")
	for i, r := range h.records() {
		v, err := retrieval.ItemsServer{Service: h.Retrieval}.Show(h.ctx, &nodepb.ShowItemRequest{Id: r.GetNumber() + "-0001"})
		if must(t, err); v.GetDamaged() != (i == 1) {
			t.Errorf("item %s is damaged: %t", v.GetCode(), v.GetDamaged())
		}
	}

	signed, err := h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(t, err)
	sums, err := reconciliation.Parse(signed.GetSigned())
	if must(t, err); !slices.Contains(sums.Rows, reconciliation.Row{Kind: "damaged", Record: rec.GetNumber() + "-0001"}) {
		t.Errorf("the import's report names %v; want the damaged item", sums.Rows)
	}

	text, err := h.Repos.InspectionReport(h.ctx, rec)
	if must(t, err); !strings.Contains(string(text), "with the approval of registrar@330000") {
		t.Error("the inspection report does not name the second officer")
	}
	again, err := h.Preservation.Reinspect(h.ctx, rec, "wang", time.Now(), nil)
	must(t, err)
	text, err = again.Encode()
	if must(t, err); !strings.Contains(string(text), "structure_damaged") || strings.Contains(string(text), "new_on_unchanged") {
		t.Errorf("a re-inspection gives %s; want the damage, and nothing new", text)
	}
}

func TestAScanWithABlankBeginningIsDamaged(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, func(h *holdings) { h.addPage(2, "002.JPG", strings.Repeat("\x00", 512)+"\xFF\xD9") })
	h.want("done 1/0/1/0 inspection:3")
}

func TestAnOverwrittenScanIsDamaged(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	overwritten := strings.Repeat("\x93\x01\xC7\x00\x5E\xFA\x02", 300)
	h := imported(t, 3, func(h *holdings) {
		h.addPage(2, "002.tif", overwritten)
		h.addPage(3, "002.xyz", overwritten)
	})
	h.want("done 2/0/1/0 inspection:3")
}

func TestAScanThatIsOverwrittenWithTextIsDamaged(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 4, func(h *holdings) {
		h.addPage(2, "002.jpg", "您的文件已被加密")
		h.addPage(3, "002.pdf", "<html><body>404 Not Found</body></html>")
		h.addPage(4, "002.TIF", strings.Repeat("no such file\n", 100))
	})
	h.want("done 1/0/3/0 inspection:3 inspection:4 inspection:5")
	for _, p := range h.problems("inspection") {
		wantEqual(t, "the item can be taken in as damaged", p.GetDamaged(), true)
	}
}
