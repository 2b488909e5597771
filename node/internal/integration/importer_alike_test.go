package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// recode gives an item the code of another number, and a title. Its folder follows.
func (h *holdings) recode(n, to int, title string) {
	must(h.t, os.Rename(filepath.Dir(h.file(n)), filepath.Dir(h.file(to))))
	h.rows[n] = fmt.Sprintf("%s,%s,示例县人民政府,19900305,30年,无\n", holdingCode(to), title)
	h.changeTerms()
}

// moveToFonds corrects the fonds in an item's code, and gives it a title.
func (h *holdings) moveToFonds(n int, title string) {
	code := "Z9" + holdingCode(n)[strings.Index(holdingCode(n), "-"):]
	folder := filepath.Dir(h.file(n))
	must(h.t, os.Rename(folder, filepath.Join(filepath.Dir(folder), code)))
	h.rows[n] = fmt.Sprintf("%s,%s,示例县人民政府,19900305,30年,无\n", code, title)
	h.changeTerms()
}

func TestAnImportAsksAboutARestrictedItemThatKeepsOnlyItsPlaceInTheFonds(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, (*holdings).changeTerms)
	h.awaitLists()
	h.correctNewest(1, "密级", "内部")
	for n := 1; n <= 2; n++ {
		h.write(n, fmt.Sprint("重扫之后的正文", n))
		h.moveToFonds(n, "通知")
	}

	h.cancel(false)
	h.want("planned 0/1/1/0 alike:2")
}

func TestAnImportAsksAboutARowThatResemblesAnItemWithWork(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, tt := range []struct{ answer, first, third string }{
		{"same", "布防方案 30 布防图.txt", thirdWorkedOn},
		{"cleared", "另一题名 30 001.txt", "题名3号 30 001.txt"},
	} {
		t.Run(tt.answer, func(t *testing.T) {
			t.Parallel()
			h := workedOn(t)
			first := servicetest.ItemID(h.newest(), 1)
			h.recode(1, 7, "另一题名")
			h.recode(3, 9, "题名3号")
			h.write(9, "重扫的正文")

			h.cancel(false)
			h.want("planned 0/1/2/0 alike:2 alike:4")
			wantEqual(t, "the item that is named", wordsIn(h.problems(importplan.KindAlike)[0].GetDetail(), first), first)
			for _, row := range []uint32{2, 4} {
				h.answer(importplan.KindAlike, row, tt.answer)
				h.planAll()
			}

			h.want("planned 0/3/0/0")
			h.start()
			h.run()
			h.wantNewest(tt.first, secondWorkedOn, tt.third)
		})
	}
}

func TestAnImportAsksNothingAboutItemsWithoutWork(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, (*holdings).changeTerms)
	h.recode(1, 7, "另一题名")
	h.cancel(false)
	h.want("planned 0/2/0/0")
}

func TestARowThatIsSaidToBeAnItemInForceIsAChangeOfIt(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, (*holdings).changeTerms)
	h.awaitLists()
	h.correctNewest(1, "密级", "商业秘密")
	h.recode(1, 7, "题名1号")
	h.write(7, "重扫的正文")

	h.plan(h.id)
	h.want("planned 1/0/1/0 alike:2 gone:0")
	h.answer(importplan.KindAlike, 2, "same")
	h.planAll()
	h.want("planned 1/0/1/0 changed:2")
}

func TestADestroyedItemIsImportedAgainOnlyByTwoOfficers(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, change := range map[string]func(*holdings){
		"unchanged":          func(*holdings) {},
		"with another code":  func(h *holdings) { h.recode(1, 7, "题名1号") },
		"with another title": func(h *holdings) { h.recode(1, 7, "另一题名") },
		"in another fonds":   func(h *holdings) { h.moveToFonds(1, "题名1号") },
		"rescanned and retitled in another fonds": func(h *holdings) {
			h.write(1, "重扫之后的正文")
			h.moveToFonds(1, "另一题名")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHoldings(t, 2, servicetest.Waiting(0))
			h.register()
			h.changeTerms()
			h.again()
			h.awaitLists()
			h.correctNewest(1, "密级", "内部")
			rec := h.newest()
			servicetest.NewItemDisposal(t, h.Centre).Destroy(servicetest.ItemID(rec, 1))

			change(h)
			h.plan(h.id)
			h.want("planned 1/0/1/0 after_deletion:2")
			items := []string{h.problems(importplan.KindAfterDeletion)[0].GetItem()}
			req := &nodepb.AnswerImportRequest{Id: h.id, Items: items, Answer: "cleared", Reason: "错销"}
			wantErrors(t, []refusal{{"an answer that no second officer would see", errorOf(h.imports.Answer(h.ctx, req)), rpc.ErrState}})

			out, err := h.imports.KeptOut(h.ctx, &nodepb.KeptOutRequest{Id: h.id, Items: items})
			must(t, err)
			req.KeptOut = out.GetKeptOut()
			wantEqual(t, "the record in the review", req.GetKeptOut()[0].GetDestroyed(), rec.GetNumber())
			must(t, errorOf(h.imports.Answer(call.WithApprover(h.ctx, "registrar"), req)))
			h.planAll()
			h.start()
			h.run()
			h.want("done 2/0/0/0")

			h.awaitLists()
			wantEqual(t, "it is still restricted", newItemDesk(t, h.Centre).show(servicetest.ItemID(h.newest(), 1)).GetRestricted(), true)
		})
	}
}

func TestACommonTitleOfADestroyedItemRaisesNoQuestion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 2, servicetest.Waiting(0))
	h.register()
	h.changeTerms()
	h.again()
	h.awaitLists()
	servicetest.NewItemDisposal(t, h.Centre).Destroy(servicetest.ItemID(h.newest(), 1))

	h.recode(1, 7, "题名1号")
	h.write(7, "另一份文件的正文")
	h.write(8, "又一份文件的正文内容")
	h.rows[1] += holdingCode(8) + ",题名1号,示例县人民政府,19900305,30年,无\n"
	h.changeTerms()
	h.plan(h.id)
	h.want("planned 1/2/0/0")
}

func TestANewPlanEntersTheHoldThatAKilledRunHasMissed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 1)
	h.register()
	h.put("目录.csv", "档号,题名,"+itemlist.HeldElement+"\n"+holdingCode(1)+",章程,2020-03-05\n")

	// No run registers it, so it is as if the node had been killed before the hold.
	h.registerAsRelease04(func([]*importplan.Item) {})
	h.awaitLists()
	h.wantHeld(false)
	h.plan(h.id)
	h.wantHeld(true)

	d := newItemDesk(t, h.Centre)
	must(t, d.lift(h.newest().GetNumber()))
	h.forget("")
	h.plan("")
	h.wantHeld(false)
}

func TestADiscardedImportEntersTheHoldThatAKilledRunHasMissed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 1)
	h.register()
	h.put("目录.csv", "档号,题名,"+itemlist.HeldElement+"\n"+holdingCode(1)+",章程,2020-03-05\n")
	h.registerAsRelease04(func([]*importplan.Item) {})
	h.awaitLists()
	h.wantHeld(false)

	must(t, errorOf(h.imports.Discard(h.ctx, &nodepb.ImportRequest{Id: h.id})))
	h.wantHeld(true)
}

func TestAScanThatHasComeBackIsWithdrawn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 1, nil)
	h.awaitLists()
	h.scanByHand(1, false, "他人的材料")
	scan := h.current(1).Renditions[1].ID
	h.repeatImport()
	h.wantNewestPages(1, "正文1", "他人的材料")

	d := newItemDesk(t, h.Centre)
	if err := d.cancelScan(scan.String()); err == nil || !strings.Contains(err.Error(), "dengbei item withdraw") {
		t.Errorf("a second cancellation: %v; want to be told the way", err)
	}
	req := &nodepb.WithdrawLeftOutRequest{Number: scan.Record, Items: []string{scan.String()}, Reason: "传错了"}
	must(t, errorOf(amendment.Server{Service: h.Amendments}.Withdraw(call.WithApprover(d.staff, "deputy"), req)))
	h.wantNewestPages(1, "正文1")

	h.repeatImport()
	h.wantNewestPages(1, "正文1")
}
