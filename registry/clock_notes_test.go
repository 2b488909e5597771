package registry

import (
	"testing"
	"time"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

const wrongDate = started + 40*day

// noted is a command of a leader whose clock is behind the registry's time.
func noted(clock int64, kind any) *registrypb.Command {
	c := cmd(clock, kind)
	c.ClockMillis = clock
	return c
}

func notedAudit(clock int64) *registrypb.Command {
	return noted(clock, testAudit(clock, 1).GetPutPasses())
}

func TestAGiveUpLapsesWhileTheRegistryIsAhead(t *testing.T) {
	l := newSeriesLog(t)
	want := func(when string, clock int64, holds bool) {
		t.Helper()
		l.done(noted(clock, &registrypb.NoteKeys{}))
		if got := must(l.s.GivenUp(shangcheng, l.member(wenzhou)))(t); got != holds {
			t.Errorf("%s the holder is given up: %t", when, got)
		}
	}

	l.done(cmd(wrongDate, testGiveUp(wrongDate, []string{wenzhou})))
	want("after the correction", started, false)
	l.done(noted(started+day, testGiveUp(wrongDate, []string{wenzhou})))
	want("six days after another decision", started+7*day, true)
	want("after seven", started+8*day, false)
	l.want("a loss when the date has come", ErrSignature, wrongDate+day, testLoss(t, l.s, wrongDate+day, nil))
}

func TestTheWaitForAGuardianEndsWhileTheRegistryIsAhead(t *testing.T) {
	l := orderly(t)
	l.s.wait = 24 * time.Hour
	on := &registrypb.GuardStep{Kind: registrypb.GuardStep_ON, Centre: hangzhou, By: hangzhou, Officer: "a", Number: 1}
	on.Signature = sayAs(hangzhou, GuardStatement(testOrigin, on))
	l.done(cmd(started+1, on), cmd(wrongDate, &registrypb.NoteKeys{}), noted(started, &registrypb.NoteKeys{}))
	want := func(clock int64, waits bool) {
		t.Helper()
		if absent := must(l.s.AbsentGuardian(hangzhou, clock))(t); (absent != nil) != waits {
			t.Errorf("%d ms after the start %v is missed", clock-started, absent)
		}
	}

	const left = started + 5*day
	l.done(noted(left, testVote(l.member(wenzhou))))
	want(left+day-1, true)
	want(left+day, false)
	want(wrongDate, true) // a clock that has reached the date cannot tell that the leader's was right

	l.done(noted(left+day, &registrypb.NoteKeys{}))
	want(wrongDate, false)
}

func TestACommandWithoutAClockIsNotDatedByAnOldNote(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(wrongDate, &registrypb.NoteKeys{}), noted(started, &registrypb.NoteKeys{}))...)
	l.done(cmd(started+20*day, &registrypb.NoteKeys{}))
	began := l.s.NowMillis()
	l.done(noted(started+21*day, &registrypb.NoteKeys{}))

	if got := l.s.WaitBegan(began, started+22*day); got != started+21*day {
		t.Errorf("its wait begins after %d days; want at the next note, after 21", (got-started)/day)
	}
}

func TestMisdatedPassesAreLeftOut(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s", 1, 1)))...)
	event := func(kind life.Event, days int) *registrypb.Event {
		e := aboutAll(auditedRepository, 1, testEvent(kind, days))
		e.AtMillis = started + int64(days)*day
		return e
	}
	wantPasses := func(count uint64) {
		t.Helper()
		if got := must(l.s.RepositoryPasses(auditedRepository, life.Audited, 0, maxMillis))(t); got.Count != count {
			t.Errorf("%d passes are counted; want %d", got.Count, count)
		}
	}

	l.done(testAudit(started+day, 1), testAudit(wrongDate, 1), cmd(wrongDate, event(life.Audited, 40)), testAudit(wrongDate+day, 1))
	l.done(noted(started+3*day, &registrypb.NoteKeys{}))
	wantPasses(1)

	// The true passes that follow are counted, and the wrong ones stay out when their date comes.
	l.done(notedAudit(started+5*day), testAudit(started+50*day, 1), cmd(started+51*day, event(life.Audited, 51)))
	wantPasses(3)
	wantAudits(t, l.s, 0, "AUDITED 1-51 x4")

	// The clock of one centre is ahead of the leader's.
	l.done(cmd(started+52*day, event(life.Audited, 60)), cmd(started+52*day, event(life.AuditFailed, 61)), cmd(started+70*day, &registrypb.NoteKeys{}))
	wantAudits(t, l.s, 0, "AUDITED 1-51 x4; AUDIT_FAILED 61")
}

func TestAClockThatWasBehindCostsNoPass(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s", 1, 1)))...)
	l.done(testAudit(started+10*day, 1), testAudit(started+20*day, 1), notedAudit(started+day), testAudit(started+21*day, 1))
	wantAudits(t, l.s, 0, "AUDITED 10-21 x3")
}
