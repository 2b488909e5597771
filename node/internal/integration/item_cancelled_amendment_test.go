package integration

import (
	"testing"

	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func (f *unitFolder) registrant() *registrypb.Registrant {
	r, err := f.Ledger.State().Registrant(f.first.GetRegistrant())
	must(f.t, err)
	return r
}

func TestCancellingAnAmendmentBringsItsItemsBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	a := f.idOf("A")
	f.correct("A", "题名=简章")
	f.addScan("A", "added", false)
	f.open(f.idOf("B"))
	f.Indexed(t, f.Search)

	f.row("A").page, f.row("B").title = "wrong", "错题"
	f.rows = append(f.rows, folderRow{"D", "误收", "10年", "", "d"})
	cancelled := f.amend("A", "B", "D")
	f.Indexed(t, f.Search)
	f.cancelRecord(cancelled)

	f.wantItems("A 简章 10 a added", untouchedB, untouchedC)
	wantInHoldings(t, f.Centre, "名册* 简章* 通知*")
	wantEqual(t, "the ID of A", f.idOf("A"), a)
	wantEqual(t, "the review of B", f.reviewOf("B").GetState(), "opened")
	wantEqual(t, "the archive may correct A", f.show(a).GetCorrectable(), true)

	// The unit amends the cancelled amendment, and then that one.
	f.row("A").page = "a2"
	f.amend("A")
	f.row("B").title = "通告"
	f.amend("B", "C")
	f.wantItems("A 简章 10 a2 added", "B 通告 10 b", untouchedC)
	wantErrors(t, []refusal{{"a second amendment of the cancelled one", errorOf(f.Ledger.State().MayAmend(f.registrant(), cancelled.GetNumber())), registry.ErrCancelled}})

	f.cancelRecord(f.newest)
	f.wantItems("A 简章 10 a2 added", untouchedB, untouchedC)
}

func TestAnItemThatComesBackKeepsItsRestrictions(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.open(f.takeOn("A"))
	f.open(f.idOf("C"))
	request := f.approveReader(&nodepb.Selection{Items: []string{f.idOf("A")}})

	f.row("A").label, f.row("C").term = "内部", "永久"
	f.amend()
	f.extend("A", 2090)
	f.hold(f.idOf("B"))
	f.correct("B", "密级=商业秘密")
	must(t, errorOf(opening.Server{Service: f.Openings}.Withdraw(f.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{f.idOf("C")}, Reason: "隐私"})))
	f.cancelRecord(f.newest)

	restricted := []string{"A 章程 100 internal a", "B 通知 10 secret held b", "C 名册 permanent c"}
	f.wantItems(restricted...)
	wantEqual(t, "the reviews of A and C", f.reviewOf("A").GetState()+" "+f.reviewOf("C").GetState(), "due closed")
	wantErrors(t, []refusal{
		{"the earlier request for A", errorOf((&testCentre{f.Centre}).getItems(f.staff, request, f.idOf("A"))), rpc.ErrDenied},
		{"the destruction of B", f.tryToDestroy(f.idOf("B")), registry.ErrHeld},
		{"the destruction of C", f.tryToDestroy(f.idOf("C")), rpc.ErrState},
	})

	f.row("A").label, f.row("C").term = "", "10年"
	f.amend()
	f.wantItems(restricted...)
	wantEqual(t, "the review of the next C", f.reviewOf("C").GetState(), "closed")

	f.correct("A", "密级=公开")
	wantEqual(t, "A is restricted after two officers have lifted that", f.show(f.idOf("A")).GetRestricted(), false)
}

func TestACancelledVersionHasTheLabelsThatItsItemGetsLater(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	cancelled := f.amend()
	f.cancelRecord(cancelled)
	f.row("A").label = "商业秘密"
	f.amend()
	wantEqual(t, "the cancelled A is a trade secret", f.show(servicetest.ItemID(cancelled, 1)).GetTradeSecret(), true)
}

func TestNoCancellationBringsBackWhatWasWithdrawnOrDestroyed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.amend("B", "C")
	req := &nodepb.WithdrawLeftOutRequest{Number: f.first.GetNumber(), All: true, Reason: "误收"}
	must(t, errorOf(amendment.Server{Service: f.Amendments}.Withdraw(f.staff, req)))

	f.amend()
	f.Destroy(f.idOf("B"))
	f.cancelRecord(f.newest)
	f.wantItems(untouchedC)
}

func TestNoCancellationEndsABlock(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	first := f.purgingOf(f.idOf("C"))
	f.amend("A")
	must(t, first.block(3))
	f.cancelRecord(f.newest)
	wantEqual(t, "C is in force", registry.ItemInForce(f.Current(f.first), 3), false)
}

func TestACancelledVersionIsDestroyedWithItsItemAndTakesNone(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	cancelled := f.amend()
	f.cancelRecord(cancelled)
	a, cancelledA, cancelledB := f.idOf("A"), servicetest.ItemID(cancelled, 1), servicetest.ItemID(cancelled, 2)

	wantEqual(t, "what goes with the cancelled B", destroyedBy(f.Destroy(cancelledB)), cancelledB)
	wantEqual(t, "what goes with A", destroyedBy(f.Destroy(a)), a+" "+cancelledA+"<"+a)
	f.wantItems(untouchedB, untouchedC)

	f.amend("B")
	f.wantItems(untouchedB, untouchedC)
}

func TestABlockCrossesACancelledAmendment(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, named := range []int{0, 1, 2} {
		f := newUnitFolder(t)
		cancelled := f.amend()
		f.cancelRecord(cancelled)
		versions := []string{servicetest.ItemID(f.first, 1), servicetest.ItemID(cancelled, 1), servicetest.ItemID(f.amend(), 1)}

		must(t, f.purgingOf(versions[named]).block(1))
		for _, id := range versions {
			wantEqual(t, id+" is blocked with "+versions[named], f.isBlocked(id), true)
		}
	}
}
