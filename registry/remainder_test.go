package registry

import (
	"testing"

	"dengbei/registry/registrypb"
)

func TestARemainderTakesOnlyItemsThatAreNotClassified(t *testing.T) {
	l := newLog(t, testNetwork()...)
	first := l.apply(cmd(started, testSubmission("s", 1, 1)))[0].Records[0]
	remainder := func(links ...*registrypb.ItemLink) *registrypb.RegisterSubmission {
		c := continuing("remainder", 2, first, itemRanges(1, 1), links...)
		c.RemainderOf = first.Number
		return c
	}
	others := sureLink(first.Seq, 1, 2, 2)
	l.want("of a record that is not blocked", ErrNotBlocked, started, remainder(others))

	b := testBlock(first.Seq, "x")
	l.done(cmd(started, b))
	l.want("of a record that is blocked whole", ErrNotBlocked, started, remainder(others))

	l.done(cmd(started, &registrypb.KeepWork{Authority: shangcheng, Seq: first.Seq, Id: b.GetId(), Classified: []uint32{1}}))
	beside := remainder(others)
	beside.Records[0].Amendment = nil
	l.want("with the classified item", ErrNotBlocked, started, remainder(sureLink(first.Seq, 1, 1, 3)))
	l.want("with a line that continues nothing", ErrMalformed, started, remainder(sureLink(first.Seq, 2, 2, 2)))
	l.want("that leaves its record in force", ErrMalformed, started, beside)

	if got := levelOf(cmd(started, &registrypb.KeepWork{GivenUp: []uint32{2}})); got != linkLevel {
		t.Errorf("giving an item up has level %d; want %d", got, linkLevel)
	}
	rest := l.apply(cmd(started, remainder(others)))[0].Records[0]
	for ordinal, want := range map[int]bool{1: false, 3: true, 4: false} {
		v, spared, err := l.s.Spared(l.version(first.Seq, ordinal))
		if err != nil || spared != want || spared && (v.Record.GetSeq() != rest.Seq || v.Ordinal != 2) {
			t.Errorf("Spared(item %d) = %d/%d, %t, %v; want %t", ordinal, v.Record.GetSeq(), v.Ordinal, spared, err, want)
		}
	}
}
