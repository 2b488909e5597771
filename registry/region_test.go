package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/registrypb"
)

// Counties of wenzhou that have not joined.
const lucheng, longwan, ouhai = "330302", "330303", "330304"

// testRegion is the nth description by a superior. Each line has a centre and its holders, and a + invites the centre.
func testRegion(superior string, serial uint64, n int, lines ...string) *registrypb.Region {
	r := &registrypb.Region{Superior: superior, Serial: serial, Id: fmt.Sprintf("%016x", n), Plan: &registrypb.RegionPlan{Class: "standard"}}
	for _, line := range lines {
		line, invite := strings.CutPrefix(line, "+")
		codes := strings.Fields(line)
		r.Plan.Centres = append(r.Plan.Centres, &registrypb.RegionCentre{Code: codes[0], Invite: invite, Holders: codes[1:]})
		if invite {
			r.TokenSha256 = append(r.TokenSha256, digestOf("region", n, codes[0]))
		}
	}
	return r
}

func testRegionDecision(superior string, n int, by string, decline bool) *registrypb.DecideRegion {
	return &registrypb.DecideRegion{Superior: superior, Id: fmt.Sprintf("%016x", n), By: by, Decline: decline}
}

// wantHolders checks an owner's agreements that have not ended. Each is its holder, with a ? for the owner and a ! for the holder while
// that has not approved.
func (l *log) wantHolders(when, owner string, want ...string) {
	l.t.Helper()
	var got []string
	for _, a := range must(l.s.Agreements(owner, ""))(l.t) {
		text := a.GetHolder()
		if WaitsFor(a, owner) {
			text += "?"
		}
		if WaitsFor(a, a.GetHolder()) {
			text += "!"
		}
		if !a.GetEnded() {
			got = append(got, text)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		l.t.Errorf("%s %s has the holders %q; want %q", when, owner, got, want)
	}
}

func (l *log) acceptAll(code string) {
	l.t.Helper()
	for _, a := range must(l.s.Agreements("", ""))(l.t) {
		if WaitsFor(a, code) {
			l.want("acceptance by "+code, nil, started, &registrypb.PutAgreement{Agreement: a, By: code})
		}
	}
}

func TestARegionBindsOnlyThoseWhoHaveReviewedIt(t *testing.T) {
	l := newLog(t, testNetwork()...)
	region := testRegion(wenzhou, 3, 1, "+330302 330300 330100 330303 330102", "+330303 330302")
	l.want("the description", nil, started, region)
	l.wantHolders("before the approval", lucheng)

	l.want("approval by the superior", ErrNotMember, started, testRegionDecision(wenzhou, 1, wenzhou, false))
	l.want("refusal by a third centre", ErrNotMember, started, testRegionDecision(wenzhou, 1, shangcheng, true))
	for range 2 {
		l.want("the approval", nil, started, testRegionDecision(wenzhou, 1, hangzhou, false))
		l.want("the description again", nil, started, region)
	}
	l.want("a withdrawal after it", ErrMalformed, started, testRegionDecision(wenzhou, 1, wenzhou, true))
	l.wantHolders("after the approval", lucheng, "330100?", "330102?!", "330300?", "330303?!")

	mutual := must(l.s.Agreement("330302-330303-1"))(t)
	if !Mutual(mutual, must(l.s.Agreement("330302-330303-1-r"))(t)) {
		t.Error("neighbours that hold for each other have no mutual agreement")
	}
	l.want("acceptance by a centre that has not joined", ErrNotMember, started, &registrypb.PutAgreement{Agreement: mutual, By: longwan})

	l.done(cmd(started, testInvitation(lucheng, 1, false)))
	l.done(cmd(started, testEnrolment(lucheng, 1)))
	l.acceptAll(lucheng)
	l.wantHolders("before its neighbour has joined", lucheng, "330100", "330102!", "330300", "330303!")
	l.wantHolders("before it has joined", longwan, "330302?")

	l.done(cmd(started, testInvitation(longwan, 1, false)))
	l.done(cmd(started, testEnrolment(longwan, 1)))
	l.wantHolders("when it has only joined", longwan, "330302?")
	l.acceptAll(longwan)
	l.wantHolders("in the end", lucheng, "330100", "330102!", "330300", "330303")
	l.wantHolders("in the end", longwan, "330302")

	l.want("a plan without invitations", nil, started, testRegion(wenzhou, 3, 2, "330303 330302 330300"))
	l.wantHolders("with a further holder", longwan, "330300?", "330302")
}

func TestANewerRegionReplacesWhatWasOnlyProposed(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.want("the first", nil, started, testRegion(wenzhou, 3, 1, "+330302 330300"))
	l.want("the second", nil, started, testRegion(wenzhou, 3, 2, "+330302 330300 330102"))
	l.want("approval of the first", ErrMalformed, started, testRegionDecision(wenzhou, 1, hangzhou, false))
	l.want("approval of the second", nil, started, testRegionDecision(wenzhou, 2, hangzhou, false))

	l.want("the third", nil, started, testRegion(wenzhou, 3, 3, "+330302 330300 330100"))
	l.want("its approval", nil, started, testRegionDecision(wenzhou, 3, hangzhou, false))
	l.wantHolders("invited anew,", lucheng, "330100?", "330300?")

	l.want("the fourth", nil, started, testRegion(wenzhou, 3, 4, "+330304 330300"))
	l.want("its withdrawal", nil, started, testRegionDecision(wenzhou, 4, wenzhou, true))
	l.want("its approval", ErrMalformed, started, testRegionDecision(wenzhou, 4, hangzhou, false))

	l.want("the fifth", nil, started, testRegion(wenzhou, 3, 5, "+330304 330300"))
	l.done(cmd(started, testInvitation(wenzhou, 2, true)))
	l.want("approval after its server was replaced", ErrNotMember, started, testRegionDecision(wenzhou, 5, hangzhou, false))
	l.wantHolders("without an approval", ouhai)
}

func TestAdmitRegion(t *testing.T) {
	l := newLog(t, testNetwork()...)
	for _, m := range must(l.s.Members())(t) {
		l.done(cmd(started, &registrypb.ReportLevel{Code: m.GetCode(), Serial: m.GetSerial(), Level: regionLevel - 1}))
	}
	sound := testRegion(wenzhou, 3, 1, "+330302 330300")
	if err := l.s.Admit(cmd(started, sound)); !errors.Is(err, ErrLevel) {
		t.Errorf("with members of the release before: %v; want ErrLevel", err)
	}

	for _, m := range must(l.s.Members())(t) {
		l.done(cmd(started, &registrypb.ReportLevel{Code: m.GetCode(), Serial: m.GetSerial(), Level: regionLevel}))
	}
	l.done(cmd(started, testInvitation(shangcheng, 2, true)))
	for _, tt := range []struct {
		name string
		give *registrypb.Region
		want error
	}{
		{"a county of its own", sound, nil},
		{"any county, by the centre with the CA", testRegion(hangzhou, 1, 1, "+330302 330300"), nil},
		{"a county of another city", testRegion(wenzhou, 3, 1, "+330106 330300"), ErrMalformed},
		{"a holder that nobody invites", testRegion(wenzhou, 3, 1, "+330302 330303"), ErrNotMember},
		{"a centre that is being replaced", testRegion(hangzhou, 1, 1, "+330102 330300"), ErrNotMember},
		{"a centre as its own holder", testRegion(wenzhou, 3, 1, "+330302 330302"), ErrMalformed},
		{"a centre twice", testRegion(wenzhou, 3, 1, "+330302", "+330302"), ErrMalformed},
		{"no centre", testRegion(wenzhou, 3, 1), ErrMalformed},
	} {
		if err := l.s.Admit(cmd(started, tt.give)); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v; want %v", tt.name, err, tt.want)
		}
	}
}
