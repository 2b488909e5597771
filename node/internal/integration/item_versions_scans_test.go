package integration

import (
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
)

func TestAWaitingScanOutlivesAnAmendment(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	waiting := map[string]digest.Digest{}
	for _, code := range []string{"A", "B"} {
		id, err := f.Rescan.Submit(f.staff, f.scanBatch(code, "added"+code, false))
		must(t, err)
		f.Inspected(t, id, "PASS")
		waiting[code] = id
	}

	f.row("B").title, f.row("B").page = "另一件", "b2" // only its code is left, so it may be another item
	f.amend()
	must(t, f.Rescan.EraseUnwanted(t.Context()))

	accept := func(code string) error { return f.Pipeline.Decide(waiting[code], "accept", f.Officer("deputy"), nil) }
	wantErrors(t, []refusal{{"for the same item", accept("A"), nil}, {"for one that is only guessed", accept("B"), rpc.ErrState}})
	f.Register(t)
	f.settle()
	f.wantItems("A 章程 10 a addedA", "B 另一件 10 b2", untouchedC)
}

func TestALeftOutItemGetsAScan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.takeOn("A")
	f.amend("B", "C")

	f.addScan("A", "added", false)
	f.wantItems("A 章程 10 a added", "B 通知 10 b", untouchedC)
}

func TestABlockedScanTakesTheLaterOnesOfItsItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	earlier, blocked := f.addScan("A", "first", false), f.addScan("A", "second", false)
	later, neighbours := f.addScan("A", "third", true), f.addScan("B", "other", true)

	must(t, f.purgingOf(blocked).block(), f.purgingOf(blocked).approve(false))
	wantEqual(t, "the earlier scan is blocked", f.isBlocked(earlier), false)
	wantEqual(t, "the neighbour's scan is blocked", f.isBlocked(neighbours), false)
	wantEqual(t, "the purge of the later scan", f.purgingOf(later).show().GetState(), "blocked")
}

func TestAChangeOfOnePageIsOvertakenByAnAmendment(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	id, err := f.Rescan.Submit(f.staff, f.pageBatch("A", itemlist.ScanInsertsPage, 2, "added"))
	must(t, err)
	sub, _, err := f.Quarantine.Submission(id)
	must(t, err, recordinfo.NotOvertaken(f.Ledger.State(), sub))

	f.row("A").page = "a2"
	f.amend()
	wantErrors(t, []refusal{{"a scan with the unit's earlier page", recordinfo.NotOvertaken(f.Ledger.State(), sub), recordinfo.ErrOvertaken}})
}

func TestALeftOutItemIsTransferredBesideADestroyedOne(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.amend("B")
	f.Destroy(f.idOf("A"))
	f.settle()

	f.addScan("C", "added", false)
	f.wantItems("B 通知 10 b", untouchedC+" added")
}
