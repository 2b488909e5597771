package registry

import (
	"crypto/ed25519"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

func testResealing(by string, seq uint64, sealed string) *registrypb.ResealRecord {
	c := &registrypb.ResealRecord{By: by, Seq: seq, Sealed: []byte(sealed)}
	c.Signature = sayAs(by, ResealingStatement(testOrigin, c))
	return c
}

// breakIn takes a new county through a break-in, and has its superior seal the record of that time again.
func (g *scribe) breakIn(at int64, apply func(proto.Message)) {
	const county, unit = "330105", "330105/rsj"
	step := func(c *registrypb.GuardStep) {
		c.Centre, c.Officer, c.Number = county, "a", 1
		c.Signature = sayAs(c.GetBy(), GuardStatement(testOrigin, c))
		apply(c)
	}
	apply(testInvitation(county, 1, false))
	apply(testEnrolment(county, 1))
	apply(testRegistrant(unit))
	apply(testRepository(county, 1))
	step(&registrypb.GuardStep{Kind: registrypb.GuardStep_ON, By: county})

	c := testSubmission("break-in", 1, 1)
	c.Authority, c.Registrant, c.Manifest = county, unit, testManifest(RepositoryID(county, "standard", 1), 1)
	c.RegistrantSignature = ed25519.Sign(testKey("registrant", unit), SubmissionStatement(c.GetSubmission()))
	apply(c)

	again := testInvitation(county, 2, false)
	again.Replaces = MemberID(must(g.s.Member(county))(g.t))
	apply(again)
	step(&registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, By: hangzhou, SinceMillis: at, NotesBreakIn: true})
	apply(testEnrolment(county, 2))
	apply(testResealing(hangzhou, must(g.s.RecordsBySubmission(county, c.GetSubmission()))(g.t)[0].GetSeq(), "again"))
}

// revertAndEnrol replaces shangcheng's server for the nth time.
func (l *log) revertAndEnrol(n int, since, at int64, noted bool) {
	l.t.Helper()
	again := testInvitation(shangcheng, n+1, false)
	again.Replaces = MemberID(must(l.s.Member(shangcheng))(l.t))
	l.done(cmd(at, again))
	l.done(cmd(at, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, SinceMillis: since, NotesBreakIn: noted})))
	l.done(cmd(at, testEnrolment(shangcheng, n+1)))
}

func (l *log) breakInsChecked(n uint32) *registrypb.ConfirmDecisions {
	c := &registrypb.ConfirmDecisions{Code: shangcheng, Serial: must(l.s.Member(shangcheng))(l.t).GetSerial(), BreakIns: n}
	c.Signature = sayAs(shangcheng, DecisionsStatement(testOrigin, c))
	return c
}

func TestApprovalsOfABreakInWaitForItsConfirmation(t *testing.T) {
	const since, at = started + day, started + 2*day
	l := newGuardedLog(t)
	l.done(cmd(started, testUse(1)), cmd(started, testUse(2)), cmd(started, testUse(3)), cmd(started, testUse(4)))
	l.done(cmd(started, testUseDecision(1, "b", true)), cmd(since, testUseDecision(2, "b", true)), cmd(since, testUseDecision(3, "b", true)))
	l.revertAndEnrol(1, since, at, true)
	l.done(cmd(at+1, testUseDecision(4, "b", true)))

	l.want("under an earlier approval", nil, at+1, testRestore(1, 1))
	l.want("under a later one", nil, at+1, testRestore(4, 4))
	l.want("under the thief's", ErrUseNotApproved, at+1, testRestore(2, 2))

	l.want("a confirmation of another break-in", ErrMalformed, at+1, l.breakInsChecked(2))
	l.want("one that was changed", ErrSignature, at+1, change(l.breakInsChecked(0), func(c *registrypb.ConfirmDecisions) { c.BreakIns = 1 }))
	l.want("one of recoveries alone", nil, at+1, l.breakInsChecked(0))
	l.want("after these", ErrUseNotApproved, at+1, testRestore(2, 2))
	l.want("the confirmation", nil, at+3, l.breakInsChecked(1))
	l.want("after it", nil, at+3, testRestore(2, 2))

	l.revertAndEnrol(2, at+2, at+4, true)
	l.want("after a confirmation that a second thief gave", ErrUseNotApproved, at+4, testRestore(3, 3))
}

func TestRevertBesideAnEarlierReleaseSuspendsApprovalsUntilResumption(t *testing.T) {
	l := newGuardedLog(t)
	l.done(cmd(started+1, testUse(1)), cmd(started+1, testUseDecision(1, "b", true)))
	l.revertAndEnrol(1, started+1, started+2, false)
	suspended := func() bool {
		return Suspended(must(l.s.Use(shangcheng, testUse(1).GetId()))(t), must(l.s.BreakIns(shangcheng))(t))
	}
	if g := must(l.s.Guard(shangcheng))(t); !suspended() || len(g.GetBreakIns()) > 0 {
		t.Errorf("suspended: %t, guard %v; want it suspended, and the guard as that release has it", suspended(), g)
	}
	if l.done(cmd(started+3, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_RESUME}))); suspended() {
		t.Error("the approval is suspended after the resumption")
	}
}

func TestBackdatedDecisionBelongsToItsBreakIn(t *testing.T) {
	const since = started + day
	l := newGuardedLog(t)
	l.done(cmd(started, testDecisions(shangcheng, 0)), cmd(started, about(0, testEvent(life.OpeningDecided, 1))))
	l.done(cmd(since, about(0, testEvent(life.OpeningDecided, 2))), cmd(since, about(0, testEvent(life.Verified, 3))))
	l.revertAndEnrol(1, since, since+1, true)

	found := must(l.s.EventsDuring(must(l.s.BreakIns(shangcheng))(t), []life.Event{life.OpeningDecided}))(t)
	if len(found) != 1 || found[0].GetAtMillis() != started+2 {
		t.Errorf("EventsDuring = %v; want the second opening alone", found)
	}
}

func TestOnlyASuperiorResealsAndOnlyRecordsOfABreakIn(t *testing.T) {
	const since = started + day
	l := newGuardedLog(t)
	l.done(cmd(since, testSubmission("late", 1, 2)))
	late := must(l.s.RecordsBySubmission(shangcheng, digestOf("submission", "late")))(t)[0].GetSeq()
	l.want("without a break-in", ErrMalformed, since, testResealing(hangzhou, late, "new"))
	l.revertAndEnrol(1, since, since+1, true)

	l.want("an earlier record", ErrMalformed, since+1, testResealing(hangzhou, 0, "new"))
	l.want("by its own centre", ErrMalformed, since+1, testResealing(shangcheng, late, "new"))
	l.want("by a holder", ErrMalformed, since+1, testResealing(wenzhou, late, "new"))
	l.want("changed", ErrSignature, since+1, change(testResealing(hangzhou, late, "new"), func(c *registrypb.ResealRecord) { c.Sealed = []byte("junk") }))
	l.done(cmd(since+1, testResealing(hangzhou, late, "new")), cmd(since+1, testResealing(hangzhou, late, "newer")))
	if r := must(l.s.RecordBySeq(late))(t); string(r.GetContent().GetSealed()) != "newer" || string(r.GetFirstSealed()) != "sealed" {
		t.Errorf("the record is %v; want the newest and the first sealed fields", r)
	}

	l.done(cmd(since+1, testBlock(late, "late")))
	if r := must(l.s.RecordBySeq(late))(t); len(r.GetFirstSealed()) > 0 {
		t.Errorf("the blocked record is %v; want nothing sealed", r)
	}
}
