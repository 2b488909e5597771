package registry

import (
	"bytes"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// guardStep is the next step of a centre about shangcheng.
func (l *log) guardStep(by string, c *registrypb.GuardStep) *registrypb.GuardStep {
	c.Centre, c.By, c.Officer, c.Number = shangcheng, by, "a", 1
	for _, last := range must(l.s.Guard(shangcheng))(l.t).GetLast() {
		if last.GetBy() == by {
			c.Number += last.GetNumber()
		}
	}
	c.Signature = sayAs(by, GuardStatement(testOrigin, c))
	return c
}

func (g *scribe) guard(by string, kind registrypb.GuardStep_Kind) *registrypb.GuardStep {
	return (&log{g.t, g.s}).guardStep(by, &registrypb.GuardStep{Kind: kind, SinceMillis: g.at - g.random.Int64N(day)})
}

func (l *log) want(what string, want error, at int64, c proto.Message) {
	l.t.Helper()
	if err := l.apply(cmd(at, c))[0].Err(); !errors.Is(err, want) {
		l.t.Errorf("%s: %v; want %v", what, err, want)
	}
}

func newGuardedLog(t *testing.T) *log {
	l := newSeriesLog(t)
	l.done(cmd(started, l.guardStep(shangcheng, &registrypb.GuardStep{Kind: registrypb.GuardStep_ON})))
	return l
}

func TestOwnerAloneEndsNeitherGuardNorStop(t *testing.T) {
	l := newGuardedLog(t)
	for i, tt := range []struct {
		by          string
		kind        registrypb.GuardStep_Kind
		want        error
		on, stopped bool
	}{
		{hangzhou, registrypb.GuardStep_OFF, ErrMalformed, true, false}, // nobody has asked
		{shangcheng, registrypb.GuardStep_OFF, nil, true, false},
		{shangcheng, registrypb.GuardStep_OFF, nil, true, false},
		{wenzhou, registrypb.GuardStep_OFF, ErrMalformed, true, false},
		{wenzhou, registrypb.GuardStep_STOP, nil, true, true},
		{shangcheng, registrypb.GuardStep_RESUME, ErrMalformed, true, true},
		{hangzhou, registrypb.GuardStep_STOP, nil, true, true},
		{wenzhou, registrypb.GuardStep_RESUME, nil, true, true},
		{hangzhou, registrypb.GuardStep_OFF, nil, false, true},
		{hangzhou, registrypb.GuardStep_RESUME, nil, false, false},
	} {
		l.want(tt.by+" "+tt.kind.String(), tt.want, started, l.guardStep(tt.by, &registrypb.GuardStep{Kind: tt.kind}))
		err := l.apply(cmd(started, l.order(started, forUnused, RepositoryID(shangcheng, "standard", 1))))[0].Err()
		if on := Guarded(must(l.s.Guard(shangcheng))(t)); on != tt.on || errors.Is(err, ErrDisposalWaits) != tt.stopped {
			t.Errorf("after step %d: on %t, order %v; want %t, stopped %t", i, on, err, tt.on, tt.stopped)
		}
	}
}

func TestClosurePassesOnGuardAndStop(t *testing.T) {
	l := newGuardedLog(t)
	l.want("a stop", nil, started, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_STOP}))
	merged := &registrypb.Division{Code: shangcheng, Name: "上城区", Level: 3, Parent: hangzhou, Successor: wenzhou}
	l.want("the merger", nil, started, testDivisionChange(1, merged))
	l.want("the consent", nil, started, testConsent(t, l.s, shangcheng))
	l.want("the offer", nil, started, testClosure(shangcheng, wenzhou, shangcheng, 1))
	l.want("its acceptance", nil, started, testClosure(shangcheng, wenzhou, wenzhou, 2))
	if g := must(l.s.Guard(wenzhou))(t); !Guarded(g) || len(g.GetStops()) != 1 {
		t.Errorf("the successor's guard is %v; want it on, and stopped", g)
	}
}

func TestGuardedDestructionNeedsAPersonAtTheGuardian(t *testing.T) {
	l := newGuardedLog(t)
	r, a, b := must(l.s.RecordBySeq(0))(t), testAppraisal("old", 0, 0), testBlock(0, "old")
	l.done(cmd(started, a), cmd(started, testDecision(a, "b")), cmd(started, testVote(must(l.s.Member(wenzhou))(t))))
	l.want("a disposal without terms", ErrSignature, started, testRelease(l.s, a, r.GetRepository(), 2, Registered{0, r.GetNumber()}))

	const at = started + 20*day
	silence := &registrypb.NoteSilence{Code: hangzhou, Serial: 1}
	l.done(cmd(started, silence), cmd(at, silence), cmd(at, b), cmd(at, testPurgeDecision(b, "b", false)))
	agreed := func(by string, at int64) *registrypb.ReleaseRecords {
		return countersignOrder(by, change(testPurgeOrder(l, at, b), func(c *registrypb.ReleaseRecords) { c.Terms.AgreedBy = "wang" }))
	}
	byProgram := testPurgeOrder(l, at, b)
	l.want("countersigned by a program", ErrSignature, at, byProgram)
	l.want("with a name added", ErrSignature, at, change(proto.CloneOf(byProgram), func(c *registrypb.ReleaseRecords) { c.Terms.AgreedBy = "wang" }))
	l.want("past a guardian that is said to be silent", ErrSignature, at, agreed(wenzhou, at))
	l.done(cmd(at, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_REFUSE, Id: b.GetId()})))
	l.want("past a guardian that has refused", ErrSignature, at+day, agreed(wenzhou, at+day))

	l.done(cmd(at+day, testPurgeDecision(b, "b", true)))
	b = testBlock(0, "again")
	l.done(cmd(at+day, b), cmd(at+day, testPurgeDecision(b, "b", false)))
	l.done(cmd(at+2*day, agreed(wenzhou, at+2*day)))
	x := must(l.s.Releases(r.GetRepository()))(t)[0]
	if err := l.s.VerifyOrder(x); err != nil {
		t.Error(err)
	}
	byProgram.Id, byProgram.Terms.IssuedAtMillis = b.GetId(), at+2*day
	if x.Terms = countersignOrder(hangzhou, byProgram).GetTerms(); !errors.Is(l.s.VerifyOrder(x), ErrSignature) {
		t.Error("a holder accepts an order to which nobody has agreed")
	}
	l.done(cmd(at+2*day, change(testInvitation(shangcheng, 2, true), func(c *registrypb.InviteMember) { c.ExpiresAtMillis = at + 3*day })))
	l.want("a revert of the purge", ErrDestroyed, at+2*day, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, SinceMillis: at}))
}

func TestRevertUndoesWhatAThiefHasRegistered(t *testing.T) {
	l, plain := newGuardedLog(t), RepositoryID(shangcheng, "standard", 1)
	profile := func(text string) *registrypb.Profile {
		return &registrypb.Profile{Code: shangcheng, Serial: 2, Sealed: []byte(text)}
	}
	l.done(cmd(started, testReceipt(1, 3)), cmd(started, profile("good")))
	record, version := must(l.s.RecordBySeq(0))(t), l.addVersion(started)

	const since, at = started + day, started + 3*day
	l.agree(since, &registrypb.RetentionRule{Daily: 1})
	l.addVersion(since)
	l.done(cmd(at, l.order(at, forExpiry, testDB.GetId(), version)), cmd(at, testSubmission("junk", 1, 2)), cmd(at, testReceipt(2, 3)),
		cmd(at, testRepository(shangcheng, 2)), cmd(at, testRelocation("ordinary", 1)), cmd(at, profile("junk")), cmd(at, profile("more")))
	l.done(cmd(at, l.order(at, forUnused, plain)), testAudit(at, 2))
	revert := func(by string) *registrypb.GuardStep {
		return l.guardStep(by, &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, SinceMillis: since})
	}
	l.want("before the revocation", ErrActiveMember, at, revert(hangzhou))
	l.done(cmd(at, testInvitation(shangcheng, 2, true)))
	if g := must(l.s.Guard(shangcheng))(t); g.GetRevokedAtMillis() != at {
		t.Errorf("the revocation has not suspended the orders: %v", g)
	}
	l.want("by a mere holder", ErrMalformed, at, revert(wenzhou))
	l.done(cmd(at, revert(hangzhou)))
	wantAudits(t, l.s, 0, "")

	if got := must(l.s.RecordBySeq(0))(t); !proto.Equal(got, record) {
		t.Errorf("the relocated record is %v; want %v", got, record)
	}
	back := must(l.s.RecordBySeq(version.GetSeq()))(t)
	if StateOf(back) != life.Superseded || !bytes.Equal(must(NoticeLeaf(testOrigin, back))(t), must(l.s.Leaf(back.GetEnded().GetSeq()))(t)) {
		t.Errorf("the expired version is %v; want it back, with its notice", back)
	}
	for _, id := range []string{plain, testDB.GetId()} {
		if head, orders := must(l.s.Head(id))(t), must(l.s.Releases(id))(t); head.GetSequence() != 1 || len(orders) > 0 {
			t.Errorf("%s ends with %v, and has the orders %v", id, head, orders)
		}
	}
	if r, p := must(l.s.Receipts(plain))(t)[0], must(l.s.Profiles(shangcheng))(t)[0]; r.GetManifestSequence() != 1 || string(p.GetSealed()) != "good" {
		t.Errorf("receipt %v, profile %v; want those of before", r, p)
	}
}

func TestHoldersGuardOnlyFromTheirStepOn(t *testing.T) {
	terms := &registrypb.Agreement{Id: "a2", Owner: hangzhou, Holder: wenzhou, Class: "standard", FromMillis: started - day}
	agreement, approval := &registrypb.PutAgreement{Agreement: terms, By: hangzhou}, &registrypb.PutAgreement{Agreement: terms, By: wenzhou}
	ending := change(proto.CloneOf(agreement), func(c *registrypb.PutAgreement) { c.Agreement.Ended = true })
	l := newSeriesLog(t)
	step := func(number uint64, kind registrypb.GuardStep_Kind) *registrypb.Command {
		c := &registrypb.GuardStep{Kind: kind, Centre: hangzhou, By: hangzhou, Officer: "a", Number: number}
		c.Signature = sayAs(hangzhou, GuardStatement(testOrigin, c))
		return cmd(started, c)
	}
	want := func(when string, guardians int) {
		t.Helper()
		got := must(l.s.Guardians(hangzhou, nil, started))(t)
		unasked := l.s.hadNoHolder(must(l.s.Guard(hangzhou))(t), started+1)
		if len(got) != guardians || errors.Is(unasked, ErrSignature) != (guardians > 0) {
			t.Errorf("%s the guardians are %v, and a holder says of an order without any: %v; want %d", when, got, unasked, guardians)
		}
	}

	l.done(cmd(started, agreement), cmd(started, approval), step(1, registrypb.GuardStep_ON))
	want("before the step", 0)
	l.done(step(2, registrypb.GuardStep_ADD_HOLDERS))
	want("after it", 1)
	l.done(cmd(started, ending), step(3, registrypb.GuardStep_OFF))
	want("after the agreement has ended", 1)
	if g := must(l.s.Guard(hangzhou))(t); !Guarded(g) || levelOf(step(4, registrypb.GuardStep_ADD_HOLDERS)) != 9 {
		t.Errorf("the guard is %v; want it on until the holder agrees, and a step of level 9", g)
	}
}
