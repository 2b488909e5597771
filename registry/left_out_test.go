package registry

import (
	"math"
	"slices"
	"testing"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// itemRanges takes pairs of a first and a last ordinal.
func itemRanges(ends ...uint32) (ranges []*registrypb.ItemRange) {
	for pair := range slices.Chunk(ends, 2) {
		ranges = append(ranges, &registrypb.ItemRange{First: pair[0], Last: pair[1]})
	}
	return ranges
}

func testLeftOut(code string, seq uint64, withdraw bool, ends ...uint32) *registrypb.ChangeLeftOut {
	c := &registrypb.ChangeLeftOut{Authority: code, Id: digestOf("left out", ends)[:eventIDBytes], Seq: seq, Withdraw: withdraw, Items: itemRanges(ends...)}
	c.Signature = sayAs(code, LeftOutStatement(testOrigin, c))
	return c
}

func TestLeftOutItemsStayInForceUntilWithdrawn(t *testing.T) {
	l := newLog(t, testNetwork()...)
	first := l.apply(cmd(started, testSubmission("s", 3, 1)))[0].Records
	inForce := func(seq uint64, want ...int) {
		t.Helper()
		r := must(l.s.RecordBySeq(seq))(t)
		got := slices.DeleteFunc([]int{1, 2, 3, 4, 5, 6}, func(ordinal int) bool { return !ItemInForce(r, ordinal) })
		if !slices.Equal(got, want) || MayHaveItemsInForce(r) != (len(want) > 0) {
			t.Errorf("record %d has the items %v in force; want %v", seq, got, want)
		}
	}

	c := amending("amendment", 2, first[0])
	c.Records[0].Amendment.LeftOut = itemRanges(4, 6, 1, 2)
	l.want("ranges out of order", ErrMalformed, started, c)
	c.Records[0].Amendment.LeftOut = itemRanges(1, 2, 4, 6)
	if got := levelOf(cmd(started, c)); got != remainingLevel {
		t.Errorf("level = %d; want %d", got, remainingLevel)
	}
	l.done(cmd(started, c), cmd(started, amending("by an earlier release", 3, first[1])))
	inForce(0, 1, 2, 4, 5, 6)
	inForce(1)

	forged := testLeftOut(shangcheng, 0, true, 1, 1)
	forged.Items[0].Last = 2
	l.want("other items than were signed", ErrSignature, started, forged)
	l.want("by another centre", ErrUnknownRecord, started, testLeftOut(wenzhou, 0, true, 1, 1))
	l.want("of a record in force", ErrMalformed, started, testLeftOut(shangcheng, 2, true, 1, 1))

	l.done(cmd(started, testLeftOut(shangcheng, 0, true, 2, 4, 6, 6)), cmd(started+1, testLeftOut(shangcheng, 0, true, 2, 4, 6, 6)))
	inForce(0, 1, 5)
	if e := must(l.s.NewestEvent(0, life.WithdrawItems))(t); e.GetAtMillis() != started {
		t.Errorf("newest event = %v; want none for the repeat", e)
	}

	late := testLeftOut(shangcheng, 1, false, 3, math.MaxUint32)
	l.done(cmd(started, late))
	inForce(1, 3, 4, 5, 6)
	l.done(cmd(started, testLeftOut(shangcheng, 1, true, 1, math.MaxUint32)), cmd(started, late))
	inForce(1)

	l.done(cmd(started, testBlock(0, "b")))
	inForce(0)
}
