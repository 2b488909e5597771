package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

func (h *holdings) newest() *registrypb.Record { return h.records()[len(h.records())-1] }

func (h *holdings) correctNewest(ordinal int, name, value string) {
	correctByHand(h.t, h.Centre, item.ID{Record: h.newest().GetNumber(), Ordinal: ordinal}, name, value)
}

// scanNewest registers one record with a scan for each text that is not empty.
func (h *holdings) scanNewest(replaces bool, texts ...string) {
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(h.t, h.Centre), rec: h.newest()}
	b := c.batch(texts...)
	for i := range b.Scans {
		b.Scans[i].Replaces = replaces
	}
	must(h.t, errorOf(h.Rescan.Register(h.ctx, b, h.Officer("deputy"))))
	h.awaitLists()
}

func (h *holdings) awaitLists() {
	fixture.Until(h.t, "all items are listed", func() bool { return !h.Lists.Arriving() })
	h.Catalogued(h.t)
}

// workedOn returns an import of three items that are kept for 30 years.
func workedOn(t *testing.T) *holdings {
	h := imported(t, 3, (*holdings).changeTerms)
	h.awaitLists()
	h.correctNewest(1, "题名", "布防方案")
	h.scanNewest(true, "布防图")
	h.correctNewest(2, "密级", "商业秘密")
	h.correctNewest(2, "保管期限", "永久")
	h.correctNewest(3, "题名", "调资通知")
	h.scanNewest(true, "", "", "别人的")
	h.scanNewest(true, "", "", "清晰")
	h.scanNewest(false, "", "", "漏页")
	must(t, errorOf(servicetest.NewItemDisposal(t, h.Centre).Decide(appraisal.Permanent, servicetest.ItemID(h.newest(), 3))))
	return h
}

const (
	secondWorkedOn = "题名2号 permanent secret 001.txt"
	thirdWorkedOn  = "调资通知 30 appraised 清晰.txt 漏页.txt"
)

// wantWork compares the title, term, label, appraisal and present files of a record's items.
func wantWork(t *testing.T, c *servicetest.Centre, rec *registrypb.Record, want ...string) {
	t.Helper()
	rec, err := c.Ledger.State().RecordBySeq(rec.GetSeq())
	must(t, err)

	var got []string
	must(t, c.Lists.EachCurrent(t.Context(), rec, func(x *itemlist.Current) error {
		text := x.Item.Title + " " + x.Item.Retention
		if x.Item.TradeSecret {
			text += " secret"
		}
		if x.AppraisedUntil() == registry.KeptForEver {
			text += " appraised"
		}
		for _, f := range x.Description.Files {
			text += " " + filepath.Base(f.Path)
		}
		got = append(got, text)
		return x.Unread
	}))
	if !slices.Equal(got, want) {
		t.Errorf("the items are %q; want %q", got, want)
	}
}

func (h *holdings) wantNewest(want ...string) {
	h.t.Helper()
	h.awaitLists()
	wantWork(h.t, h.Centre, h.newest(), want...)
}

// runUntilRegistered ends the run right after the registration, as a power cut would.
func (h *holdings) runUntilRegistered() {
	h.failAudit.Store(true)
	if err := h.imports.RunAll(h.ctx); err == nil || !strings.Contains(err.Error(), "killed") {
		h.t.Fatalf("the run has ended with %v", err)
	}
	h.failAudit.Store(false)
	h.awaitLists()
}

func TestWorkOutlivesACancelledImport(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := workedOn(t)
	disposal := servicetest.NewItemDisposal(t, h.Centre)
	h.cancel(false)
	h.start()
	h.runUntilRegistered()

	h.wantNewest("布防方案 30 布防图.txt", secondWorkedOn, thirdWorkedOn)
	if _, err := disposal.Decide(0, servicetest.ItemID(h.newest(), 2)); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a verdict to destroy an item whose earlier version was corrected to 永久: %v", err)
	}

	// Cancelled again, it passes all on. Staff's title stays, although the source has another now.
	must(t, errorOf(disposal.Server.Hold(h.ctx, &nodepb.HoldRecordRequest{Number: h.newest().GetNumber(), Reason: "诉讼"})))
	h.row(1, "目录新题名", "无")
	h.changeTerms()
	h.cancel(false)
	h.start()
	h.runUntilRegistered()
	if !h.Ledger.State().Lineage().Held(registry.Version{Record: h.newest()}) {
		t.Error("the new record is registered without its hold")
	}
	h.wantNewest("布防方案 30 布防图.txt", secondWorkedOn, thirdWorkedOn)
	h.run()
	h.plan(h.id)
	h.wantAgreement()

	// A label that officers have lifted since does not return, and a new code hides no item.
	h.correctNewest(2, "密级", "无")
	must(t, os.Rename(filepath.Dir(h.file(3)), filepath.Dir(h.file(9))))
	h.rows[3] = strings.Replace(h.rows[3], holdingCode(3), holdingCode(9), 1)
	h.changeTerms()
	h.cancel(false)
	h.again()
	h.wantNewest("布防方案 30 布防图.txt", "题名2号 permanent 001.txt", thirdWorkedOn)
	lineage := h.Ledger.State().Lineage()
	if holds, scans := lineage.Holds(registry.Version{Record: h.newest()}), lineage.Scans(h.newest()); len(holds) != 1 || len(scans) != 4 {
		t.Errorf("it has %d holds and %d records of scans; want each once", len(holds), len(scans))
	}
}

// purging takes the steps of one record's purge, with the ordinals of its classified items.
type purging struct {
	*servicetest.Centre
	t   *testing.T
	rec *registrypb.Record
}

func (p purging) ids(ordinals []int) (ids []string) {
	for _, n := range ordinals {
		ids = append(ids, servicetest.ItemID(p.rec, n))
	}
	return ids
}

func (p purging) show() *nodepb.RecordPurge {
	v, err := purge.Server{Service: p.Purge}.Show(p.Caller(p.t, "deputy", identity.Registrar), &nodepb.ShowPurgeRequest{Number: p.rec.GetNumber()})
	must(p.t, err)
	return v
}

func (p purging) block(ordinals ...int) error {
	p.Catalogued(p.t)
	req := &nodepb.BlockRecordRequest{Number: p.rec.GetNumber(), Reason: "涉密", Items: p.ids(ordinals)}
	return errorOf(purge.Server{Service: p.Purge}.Block(p.Caller(p.t, "registrar", identity.Registrar), req))
}

func (p purging) approve(whole bool, ordinals ...int) error {
	p.Catalogued(p.t)
	req := &nodepb.ApprovePurgeRequest{Number: p.rec.GetNumber(), Id: p.show().GetId(), Items: p.ids(ordinals), Whole: whole}
	return errorOf(purge.Server{Service: p.Purge}.Approve(p.Caller(p.t, "deputy", identity.Registrar), req))
}

// awaitOrders runs the purge's jobs beside those of the pipeline, until no approved purge is left.
func (p purging) awaitOrders() {
	p.t.Helper()
	fixture.Until(p.t, "the orders are issued", func() bool {
		p.submitRemainders()
		next, err := p.Purge.Jobs()[0].Run(p.t.Context())
		must(p.t, err)
		return next == 0
	})
	p.order() // which ends the blocks of other items' scans
}

func TestWorkOnOtherItemsOutlivesAPurge(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := workedOn(t)
	h.scanNewest(true, "附图", "", "同批") // one record of scans, for a classified item and another
	h.scanNewest(false, "", "", "末页")
	h.plan(h.id)
	workedOn := len(h.problems(importplan.KindChanged))
	p := purging{h.Centre, t, h.newest()}
	wantErrors(t, []refusal{
		{"an item that is not there", p.block(4), rpc.ErrInvalid},
		{"the right one", p.block(1), nil},
		{"an approval without it", p.approve(false), rpc.ErrState},
		{"an approval of another", p.approve(false, 2), rpc.ErrState},
	})
	if lost, kept := p.show().GetLostWork(), p.show().GetKeptWork(); lost.GetScans() != 2 || lost.GetCorrected() != 1 || kept.GetScans() != 5 || kept.GetAppraised() != 1 {
		t.Errorf("it is said to lose %v, and to keep %v", lost, kept)
	}

	must(t, p.approve(false, 1))
	p.awaitOrders()
	h.wantNewest(secondWorkedOn, "调资通知 30 appraised 同批.txt 末页.txt")
	p.wantStored(false, "布防图", "附图")
	p.wantStored(true, "同批", "末页", "漏页")

	// The import knows the other items, and does not bring the classified one back.
	records := len(h.records())
	h.forget("") // as after a recovery
	h.plan("")
	keptOut, changed := h.problems(importplan.KindAfterDeletion), h.problems(importplan.KindChanged)
	h.run()
	if len(h.records()) != records || len(keptOut) != 1 || len(changed) != workedOn-1 {
		t.Errorf("a repeated import has made %d records, keeps out %v, and calls changed %v", len(h.records())-records, keptOut, changed)
	}
}

func TestAnImportGoesOnWithTheItemsThatHaveMoved(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 3, nil)
	h.awaitLists()
	h.row(3, "来源新题名", "无")
	h.write(1, "布防新图")
	h.write(2, "来源新页")
	h.plan(h.id)
	h.takeOver("1/2")
	h.awaitLists()

	p := purging{h.Centre, t, h.newest()}
	must(t, p.block(1), p.approve(false, 1))
	p.awaitOrders()
	p.wantStored(false, "布防新图")
	p.wantStored(true, "来源新页")
	p.wantTitles("-", "题名2号", "来源新题名")

	// The changes that were taken over are still the source's word, so the plan finds nothing to do for the other items.
	h.plan(h.id)
	if changed := h.problems(importplan.KindChanged); len(changed) > 0 {
		t.Errorf("the plan calls changed %v", changed)
	}
	h.run()
	h.wantOnce(2, 3)
}

func TestItemsThatProveClassifiedLaterArePurgedToo(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := workedOn(t)
	p := purging{h.Centre, t, h.newest()}
	must(t, p.block(), p.approve(false, 1))
	p.awaitOrders()
	h.wantNewest(secondWorkedOn, thirdWorkedOn)

	rest := p.remainder()
	must(t, p.block(3)) // under its old ID
	must(t, rest.approve(false, 2))
	p.awaitOrders()
	h.wantNewest(secondWorkedOn)
	p.wantTitles("-", "题名2号", "-")
	p.wantStored(false, "清晰", "漏页", "别人的")
}

func TestWorkReturnsWithAnItemThatWasGivenUp(t *testing.T) {
	t.Parallel()
	files := twoItemsKeptFor("10年")
	files["B.txt"] = files["A.txt"]
	c, rec := newCorrectable(t, files)
	c.Corrected(t, servicetest.ItemID(rec, 2), "题名=开会通知", "密级=商业秘密")
	must(t, errorOf(c.Decide(appraisal.Permanent, rec.GetNumber())))
	p := purging{c.Centre, t, rec}
	must(t, p.block(1))
	approval := &nodepb.ApprovePurgeRequest{Number: rec.GetNumber(), Id: p.show().GetId(), Items: p.ids([]int{1}), GiveUp: true}
	must(t, errorOf(purge.Server{Service: c.Purge}.Approve(c.Caller(t, "deputy", identity.Registrar), approval)))
	p.finish()

	files = map[string]string{"目录.csv": "档号,题名,日期,保管期限\nB,会议通知,19900305,10年\nC,会议通知,19900305,10年\n", "B.txt": "重扫", "C.txt": "另一件"}
	again := c.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: rec.GetNumber()}, files)
	c.ListItems(t)
	wantWork(t, c.Centre, again, "开会通知 10 secret appraised B.txt", "会议通知 10 C.txt")
}

func TestAUnitsConversionIsBlockedUntilOfficersDecide(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	var chain []purging
	converts := ""
	for _, text := range []string{"原件", "转换件", "再转换件"} {
		rec := c.Delivered(t, intake.Record{Title: text, Converts: converts}, map[string]string{"a.txt": text})
		chain, converts = append(chain, purging{c, t, rec}), rec.GetNumber()
	}
	c.ListItems(t)
	wantStates := func(want string) {
		t.Helper()
		if got := chain[0].show().GetState() + " " + chain[1].show().GetState() + " " + chain[2].show().GetState(); got != want {
			t.Errorf("the purges are %s; want %s", got, want)
		}
	}

	must(t, chain[0].block())
	unblock := &nodepb.BlockRecordRequest{Number: chain[0].rec.GetNumber(), Reason: "不涉密"}
	must(t, errorOf(purge.Server{Service: c.Purge}.Unblock(c.Caller(t, "deputy", identity.Registrar), unblock)))
	wantStates("unblocked unblocked unblocked")

	must(t, chain[0].block(), chain[0].approve(false))
	wantStates("approved blocked blocked")
	must(t, chain[1].approve(false))
	wantStates("approved approved blocked")
}
