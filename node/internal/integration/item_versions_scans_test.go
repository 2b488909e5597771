package integration

import (
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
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
