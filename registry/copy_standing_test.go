package registry

import (
	"crypto/ed25519"
	"fmt"
	"testing"

	"dengbei/registry/registrypb"
)

// testCopyReport is about a copy of shangcheng's repository.
func testCopyReport(centre string, serial, number uint64, incomplete bool) *registrypb.CopyReport {
	c := &registrypb.CopyReport{
		Repository: lossRepository, Centre: centre, Serial: serial, Number: number, AsOwner: centre == shangcheng, Incomplete: incomplete,
	}
	c.Signature = ed25519.Sign(testKey("receipt", centre), CopyReportStatement(testOrigin, c))
	return c
}

func (g *scribe) copyReport(code string) *registrypb.CopyReport {
	m, _ := g.s.Member(code) // without one, the report is refused
	last := must(g.s.CopyReport(lossRepository, code))(g.t)
	return testCopyReport(code, m.GetSerial(), last.GetNumber()+1, !last.GetIncomplete())
}

func TestOnlyACentresNewestReportCounts(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("a", 1, 1)), cmd(started, testReceipt(1, 3)))...)
	forged := testCopyReport(wenzhou, 3, 2, true)
	forged.Incomplete = false

	for _, tt := range []struct {
		name   string
		give   *registrypb.CopyReport
		reject Reject
		fault  CopyFault
	}{
		{"files are missing", testCopyReport(wenzhou, 3, 1, true), RejectNone, CopyIncomplete},
		{"a retry", testCopyReport(wenzhou, 3, 1, true), RejectNone, CopyIncomplete},
		{"a forged one", forged, RejectSignature, CopyIncomplete},
		{"of another machine", testCopyReport(wenzhou, 9, 2, false), RejectNotMember, CopyIncomplete},
		{"they are back", testCopyReport(wenzhou, 3, 2, false), RejectNone, ""},
		{"missing again", testCopyReport(wenzhou, 3, 3, true), RejectNone, CopyIncomplete},
		{"an earlier one once more", testCopyReport(wenzhou, 3, 2, false), RejectMalformed, CopyIncomplete},
	} {
		result := l.apply(cmd(started+1, tt.give))[0]
		holder := must(l.s.CopyStandings(lossRepository))(t)[1]
		if result.Reject != tt.reject || holder.Fault != tt.fault || holder.Has(1) != (tt.fault == "") {
			t.Errorf("%s: %v, and the copy is %+v; want %v and the fault %q", tt.name, result.Err(), holder, tt.reject, tt.fault)
		}
	}
}

func TestOwnersCopyReplacesAHoldersOnlyWhileItIsKnownWhole(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("a", 1, 1)), cmd(started, testReceipt(1, 3)))...)
	serial := func() uint64 { return must(l.s.Member(shangcheng))(t).GetSerial() }
	want := func(when string, elsewhere int) {
		t.Helper()
		if copies := must(l.s.CopiesAt(must(l.s.Member(wenzhou))(t)))(t); copies[0].Elsewhere != elsewhere || copies[0].OffSite != 0 {
			t.Errorf("%s: %+v; want %d elsewhere, and none off-site", when, copies, elsewhere)
		}
	}

	want("at first", 1)
	l.apply(cmd(started, testCopyReport(shangcheng, serial(), 1, true)))
	want("without its volume", 0)
	l.apply(cmd(started, testCopyReport(shangcheng, serial(), 2, false)))
	want("with it", 1)

	l.apply(cmd(started, testInvitation(shangcheng, 2, true)), cmd(started, testEnrolment(shangcheng, 2)))
	want("during its recovery", 0)
	l.apply(cmd(started, testCopyReport(shangcheng, serial(), 3, false)))
	want("after it", 1)
}

func TestLostFileExcusesNoSoundRecordFromAMerger(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("a", 2, 1)))...)
	for seq, want := range []int{0, 1} {
		lose := func(c *registrypb.DeclareLoss) {
			c.LostFiles, c.LostRecords = []string{fmt.Sprintf("data/%064d", seq)}, []uint64{uint64(seq)}
		}
		if err := l.apply(cmd(started, testLoss(t, l.s, started, lose, wenzhou)))[0].Err(); err != nil {
			t.Fatal(err)
		}
		if excused := must(l.s.withoutSoundRecords(shangcheng, []string{lossRepository}))(t); len(excused) != want {
			t.Errorf("with %d of 2 records lost, %q need no copy", seq+1, excused)
		}
	}
}
