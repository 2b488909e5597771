package registry

import (
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

func testAssignment(from, to string, tradeSecrets bool, records ...uint64) *registrypb.AssignRecords {
	return &registrypb.AssignRecords{Authority: shangcheng, Id: digestOf(from, to, tradeSecrets)[:eventIDBytes], From: from, Records: records,
		Assignment: &registrypb.RecordAssignment{Unit: seriesUnit, To: to, TradeSecrets: tradeSecrets}}
}

// testAssignmentOutcomes end a unit, assign a record, enter the unit again and take the record back.
func testAssignmentOutcomes(t testing.TB, s *State, at int64) []*registrypb.Command {
	const heir = shangcheng + "/x"
	seq := must(s.RecordsBySubmission(shangcheng, testSubmission("old", 1, 1).GetSubmission()))(t)[0].GetSeq()
	ended, entered := testUnit(seriesUnit), testUnit(seriesUnit)
	ended.Version, ended.UntilMillis = must(s.Unit(seriesUnit))(t).GetVersion()+1, at
	entered.Version = ended.GetVersion() + 1
	return []*registrypb.Command{cmd(at, ended), cmd(at, testAssignment(seriesUnit, heir, false, seq)), cmd(at, entered), cmd(at, testAssignment(heir, seriesUnit, false, seq))}
}

func TestAssignRecords(t *testing.T) {
	const b, c = shangcheng + "/b", shangcheng + "/c"
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s", 4, 1)), cmd(started, testRegistrant(b)), cmd(started, testRegistrant(c)))...)
	ended := testUnit(seriesUnit)
	ended.Change, ended.UntilMillis, ended.Successors = UnitEnded, started, []string{b, c}
	opened := testTransferStep("a", 1, TransferOpened)
	opened.WithoutUnit = true
	for _, command := range []*registrypb.Command{cmd(started, opened), cmd(started, testAssignment(seriesUnit, b, false, 2))} {
		if err := l.s.AdmitLevel(command); !errors.Is(err, ErrLevel) || levelOf(command) != 5 {
			t.Errorf("%v beside a released centre: %v, level %d", command, err, levelOf(command))
		}
	}
	for _, tt := range []struct {
		name string
		give *registrypb.Command
		want Reject
	}{
		{"before the unit has ended", cmd(started, testAssignment(seriesUnit, b, false, 2)), RejectStaleUnit},
		{"a transfer without a unit that exists", cmd(started, opened), RejectTransferState},
		{"its end", cmd(started, ended), RejectNone},
		{"a transfer without it", cmd(started, opened), RejectNone},
		{"a record of that transfer", cmd(started, testAssignment(seriesUnit, b, false, 1, 3)), RejectTransferState},
		{"trade secrets at once", cmd(started, testAssignment(seriesUnit, b, true, 2)), RejectMalformed},
		{"by another centre", cmd(started, change(testAssignment(seriesUnit, b, false, 2), func(a *registrypb.AssignRecords) { a.Authority = hangzhou })), RejectUnknownRecord},
		{"an assignment", cmd(started, testAssignment(seriesUnit, b, false, 2)), RejectNone},
		{"its retry", cmd(started, testAssignment(seriesUnit, b, false, 2)), RejectNone},
		{"the same record to another", cmd(started, testAssignment(seriesUnit, c, false, 2, 3)), RejectUnknownRecord},
		{"trade secrets afterwards", cmd(started, testAssignment(b, b, true, 2)), RejectNone},
	} {
		if got := l.apply(tt.give)[0]; got.Reject != tt.want {
			t.Fatalf("%s: %v; want %v", tt.name, got.Err(), tt.want)
		}
	}
	conversion := testSubmission("conversion", 1, 2)
	conversion.Converts = must(l.s.RecordBySeq(2))(t).GetNumber()
	if r := must(l.s.RecordBySeq(l.apply(cmd(started, conversion))[0].Records[0].Seq))(t); !ReadsTradeSecrets(b, r) || ReadsTradeSecrets(seriesUnit, r) {
		t.Errorf("a later conversion has the assignments %v; want those of its original", r.GetAssignments())
	}
	for unit, want := range map[string]error{b: nil, c: ErrOtherRegistrant, seriesUnit: ErrOtherRegistrant} {
		if _, err := l.s.MayAmend(must(l.s.Registrant(unit))(t), conversion.GetConverts()); !errors.Is(err, want) {
			t.Errorf("MayAmend(%s) = %v; want %v", unit, err, want)
		}
	}
	all, last, err := l.s.Assigned(0, 10)
	if err != nil || len(all) != 2 {
		t.Fatalf("Assigned = %v, %v; want two changes", all, err)
	}
	for after, want := range map[uint64]uint64{last - 1: last, last: last, last + 1: 0, last - 2: 0} {
		if _, next, err := l.s.Assigned(after, 10); err != nil || next != want {
			t.Errorf("Assigned(%d) goes on at %d, %v; want %d", after, next, err, want)
		}
	}
}
