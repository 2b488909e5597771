package registry

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/registry/registrypb"
)

// testKeptWork names the first item of a blocked record as classified, and keeps work on another.
func testKeptWork(b *registrypb.BlockRecord, ordinal uint32) *registrypb.KeepWork {
	return &registrypb.KeepWork{Authority: shangcheng, Seq: b.GetSeq(), Id: b.GetId(), Classified: []uint32{1},
		Items: []*registrypb.KeptWork{{Ordinal: ordinal, Sealed: digestOf("work"), Scans: []uint64{7}}}}
}

// testReturn registers the second item of a record again.
func testReturn(seq uint64, manifest int) *registrypb.RegisterSubmission {
	c := testSubmission("returned", 1, manifest)
	c.Predecessors = []*registrypb.Predecessor{{Seq: seq, Ordinals: []uint32{1}, Earlier: []uint32{2}}}
	return c
}

func TestKeptWorkEndsWithTheReturnOfItsItem(t *testing.T) {
	dir, at := t.TempDir(), int64(started+2)
	l := &log{t, openState(t, dir)}
	l.done(append(testNetwork(), cmd(started+1, testSubmission("old", 1, 1)))...)
	seq := must(l.s.RecordsBySubmission(shangcheng, digestOf("submission", "old")))(t)[0].GetSeq()
	refused := func(what string, c *registrypb.Command, want error) {
		t.Helper()
		if err := l.apply(c)[0].Err(); !errors.Is(err, want) || levelOf(c) != carryLevel {
			t.Errorf("%s, of level %d: %v; want %v", what, levelOf(c), err, want)
		}
	}
	wantKept := func(want int) {
		t.Helper()
		if got := must(l.s.KeptWork(seq))(t); len(got) != want {
			t.Errorf("kept is %v; want %d items", got, want)
		}
	}

	mistake, b := testBlock(seq, "mistake"), testBlock(seq, "x")
	refused("work of a record that is not blocked", cmd(at, testKeptWork(b, 2)), ErrNotBlocked)
	refused("a predecessor in force", cmd(at, testReturn(seq, 2)), ErrUnknownRecord)
	l.done(cmd(at, mistake), cmd(at, testKeptWork(mistake, 3)), cmd(at, testPurgeDecision(mistake, "b", true)), cmd(at, b))
	wantKept(0)

	refused("work of a classified item", cmd(at, testKeptWork(b, 1)), ErrMalformed)
	l.done(cmd(at, testKeptWork(b, 2)), cmd(at, testPurgeDecision(b, "b", false)))
	refused("work after the approval", cmd(at, testKeptWork(b, 3)), ErrMalformed)
	l.done(cmd(at, testPurgeOrder(l, at, b)))

	unpaired := testReturn(seq, 3)
	unpaired.Predecessors[0].Earlier = nil
	refused("an item without its earlier ordinal", cmd(at, unpaired), ErrMalformed)
	l.done(cmd(at, testReturn(seq, 3)))
	wantKept(1)

	returned := func() *registrypb.Record {
		return must(l.s.RecordsBySubmission(shangcheng, digestOf("submission", "returned")))(t)[0]
	}
	finish := &registrypb.FinishWork{Authority: shangcheng, Seq: returned().GetSeq()}
	if results := l.apply(cmd(at, finish), cmd(at, finish)); results[0].Existing || !results[1].Existing || returned().GetAwaitsWork() {
		t.Errorf("finishing twice gives %v", results)
	}
	wantKept(0)

	if err := l.s.Erase(t.Context(), []uint64{seq}); err != nil {
		t.Fatal(err)
	}
	for _, path := range must(filepath.Glob(filepath.Join(dir, "*")))(t) {
		if content, _ := os.ReadFile(path); bytes.Contains(content, digestOf("work")[4:28]) {
			t.Errorf("%s still has the work", path)
		}
	}
}
