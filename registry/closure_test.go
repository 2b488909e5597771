package registry

import (
	"errors"
	"slices"
	"testing"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

func testClosure(code, successor, by string, number uint64) *registrypb.ClosureStep {
	c := &registrypb.ClosureStep{Code: code, Successor: successor, By: by, Number: number}
	if by != code {
		c.SealedKeys = []byte("sealed")
	}
	c.Signature = sayAs(by, tlog.ClosureStatement(testOrigin, code, successor, ClosureTerms(c)))
	return c
}

func TestClosureNeedsBothCentres(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("a", 1, 1)), cmd(started, testReceipt(1, 3)))...)
	want := func(what string, kind any, reject Reject, centre string) {
		t.Helper()
		r := l.apply(cmd(started, kind))[0]
		if got := l.s.CentreOf(shangcheng); r.Reject != reject || got != centre || len(must(l.s.Repositories(centre))(t)) != 1 {
			t.Fatalf("%s: %v, records at %s; want %v, and records and repository at %s", what, r.Err(), got, reject, centre)
		}
	}
	offer := testClosure(shangcheng, wenzhou, shangcheng, 1)
	want("an offer without a merger", offer, RejectMalformed, shangcheng)
	l.apply(cmd(started, testDivisionChange(1, &registrypb.Division{Code: shangcheng, Name: "上城区", Level: 3, Parent: hangzhou, Successor: wenzhou},
		&registrypb.Division{Code: wenzhou, Name: "温州市", Level: 2, Parent: "330000", Successor: hangzhou})))
	l.apply(cmd(started, testConsent(t, l.s, shangcheng)), cmd(started, testConsent(t, l.s, wenzhou)))
	want("acceptance without an offer", testClosure(shangcheng, wenzhou, wenzhou, 1), RejectMalformed, shangcheng)
	changed := testClosure(shangcheng, wenzhou, shangcheng, 1)
	changed.Damaged = []string{"330102-standard-1"}
	want("a changed offer", changed, RejectSignature, shangcheng)
	want("an offer", offer, RejectNone, shangcheng)
	want("its withdrawal", testClosure(shangcheng, "", shangcheng, 2), RejectNone, shangcheng)
	want("the withdrawn offer again", offer, RejectMalformed, shangcheng)
	want("acceptance of it", testClosure(shangcheng, wenzhou, wenzhou, 3), RejectMalformed, shangcheng)
	want("a new offer", testClosure(shangcheng, wenzhou, shangcheng, 3), RejectNone, shangcheng)
	want("acceptance by another centre", testClosure(shangcheng, hangzhou, hangzhou, 4), RejectMalformed, shangcheng)
	accept := testClosure(shangcheng, wenzhou, wenzhou, 4)
	if err := l.s.Admit(cmd(started, accept)); !errors.Is(err, ErrMalformed) {
		t.Errorf("acceptance while a record has no certificate: %v; want a refusal", err)
	}
	want("acceptance", accept, RejectNone, wenzhou)
	want("its repeat", accept, RejectNone, wenzhou)
	if copies := must(l.s.OffsiteCopies(must(l.s.RecordBySeq(0))(t)))(t); len(copies) > 0 {
		t.Errorf("off-site copies: %v; want none, as the holder is now the owner", copies)
	}
	if err := l.s.Admit(cmd(started, testInvitation(shangcheng, 2, false))); !errors.Is(err, ErrUnknownCode) {
		t.Errorf("invitation of the closed centre: %v; want ErrUnknownCode", err)
	}
	want("a later change of the table", testDivisionChange(2, row("330105", "新区", LevelCounty, hangzhou)), RejectNone, wenzhou)
	want("the successor's offer", testClosure(wenzhou, hangzhou, wenzhou, 1), RejectNone, wenzhou)
	if err := l.s.Closable(wenzhou); !errors.Is(err, ErrLastCopy) {
		t.Errorf("closing the centre with the only copy: %v; want ErrLastCopy", err)
	}
	want("the successor's closure", testClosure(wenzhou, hangzhou, hangzhou, 2), RejectNone, hangzhou)
	if err := l.s.loadDivisions(); err != nil || !slices.Equal(l.s.Kept(hangzhou), []string{hangzhou, shangcheng, wenzhou}) {
		t.Errorf("after a restart %s keeps %v, %v; want all three", hangzhou, l.s.Kept(hangzhou), err)
	}
}

func TestAgreementCoversTheOtherCentresRepositoriesFromTheClosure(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testRepository(wenzhou, 1)))...)
	apply := func(atMillis int64, kinds ...any) {
		t.Helper()
		for _, kind := range kinds {
			if err := l.apply(cmd(atMillis, kind))[0].Err(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, owner := range []string{shangcheng, wenzhou} {
		a := &registrypb.Agreement{Id: "of-" + owner, Owner: owner, Holder: hangzhou, FromMillis: started - day}
		apply(started, a, &registrypb.PutAgreement{Agreement: a, By: hangzhou})
	}

	const closed = started + day
	apply(started, testDivisionChange(1, &registrypb.Division{Code: shangcheng, Name: "上城区", Level: 3, Parent: hangzhou, Successor: wenzhou}))
	apply(started, testConsent(t, l.s, shangcheng), testClosure(shangcheng, wenzhou, shangcheng, 1))
	apply(closed, testClosure(shangcheng, wenzhou, wenzhou, 2))

	agreements, repositories := must(l.s.Agreements(wenzhou, hangzhou))(t), must(l.s.Repositories(wenzhou))(t)
	if len(agreements) != 2 || len(repositories) != 2 {
		t.Fatalf("the successor has %d agreements and %d repositories; want two of each", len(agreements), len(repositories))
	}
	for _, a := range agreements {
		for _, r := range repositories {
			want := int64(closed)
			if a.GetId() == "of-"+FirstOwner(r.GetId()) {
				want = 0
			}
			if got := must(l.s.JoinedAtMillis(a, r.GetId()))(t); got != want {
				t.Errorf("agreement %s covers %s from %d; want %d", a.GetId(), r.GetId(), got, want)
			}
		}
	}
}
