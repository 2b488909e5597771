package registry

import (
	"testing"
	"time"

	"dengbei/registry/registrypb"
)

func (l *log) wantBeingReplaced(when, want string) {
	l.t.Helper()
	got := ""
	for _, m := range must(l.s.BeingReplaced())(l.t) {
		got += MemberID(m)
	}
	if got != want {
		l.t.Errorf("%s %q is being replaced; want %q", when, got, want)
	}
}

func TestCentreIsBeingReplacedUntilItEnrols(t *testing.T) {
	l := orderly(t)
	l.wantBeingReplaced("at first", "")
	l.done(cmd(started+2, testInvitation(shangcheng, 2, true)))
	l.wantBeingReplaced("after the invitation", shangcheng+"-2")
	l.done(cmd(started+3, testEnrolment(shangcheng, 2)))
	l.wantBeingReplaced("after the enrolment", "")
}

func replacedRemoval(m *registrypb.Member) *registrypb.PrepareRemoval {
	return change(testRemovalOrder(m, "a"), func(c *registrypb.PrepareRemoval) { c.Replaced = true })
}

func TestCentreThatIsBeingReplacedCanBeRemoved(t *testing.T) {
	const at = started + 2
	l := orderly(t)
	m := l.member(shangcheng)
	l.want("before the invitation", ErrNotMember, at, replacedRemoval(m))
	l.done(cmd(at, testRemovalOrder(m, "a")), cmd(at, testInvitation(shangcheng, 2, true)))
	l.want("as in an earlier log", ErrNotMember, at, testRemoval(m, "a", "b"))

	prepared := change(replacedRemoval(m), func(c *registrypb.PrepareRemoval) { c.Id[0]++ })
	l.done(cmd(at, signRemovalOrder(prepared)))
	l.wantBeingReplaced("after one officer's step", MemberID(m))
	decided := change(testRemoval(m, "a", "b"), func(c *registrypb.RemoveMember) {
		c.Id = prepared.GetId()
		c.Signature = sayAs(c.GetBy(), RemovalStatement(testOrigin, c))
	})
	l.done(cmd(at+5, decided))
	l.wantBeingReplaced("after its removal", "")

	if gone := must(l.s.MemberByServerID(MemberID(m)))(t); gone.GetRevokedAtMillis() != at || levelOf(cmd(at, prepared)) != 9 {
		t.Errorf("removed %v; want it revoked since the invitation, by a command of level 9", gone)
	}
}

func TestCentreThatHasEnrolledAgainIsNotRemovedAsReplaced(t *testing.T) {
	const at = started + 2
	l := orderly(t)
	m := l.member(shangcheng)
	l.done(cmd(at, testInvitation(shangcheng, 2, true)), cmd(at, replacedRemoval(m)), cmd(at, testEnrolment(shangcheng, 2)))
	l.want("the decision", ErrNotMember, at, testRemoval(m, "a", "b"))
}

func TestGuardianIsMissedHoweverItLeaves(t *testing.T) {
	const at = started + 2
	for name, tt := range map[string]struct {
		leave func(m *registrypb.Member) []*registrypb.Command
		until int64
	}{
		"replaced": {func(*registrypb.Member) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testInvitation(wenzhou, 2, true))}
		}, 0},
		"removed": {func(m *registrypb.Member) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testRemovalOrder(m, "a")), cmd(at, testRemoval(m, "a", "b"))}
		}, at + day},
		"replaced and removed": {func(m *registrypb.Member) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testInvitation(wenzhou, 2, true)), cmd(at, replacedRemoval(m)), cmd(at, testRemoval(m, "a", "b"))}
		}, at + day},
		"demoted": {func(m *registrypb.Member) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testVote(m))}
		}, at + day},
	} {
		l := orderly(t)
		l.s.wait = 24 * time.Hour
		on := &registrypb.GuardStep{Kind: registrypb.GuardStep_ON, Centre: hangzhou, By: hangzhou, Officer: "a", Number: 1}
		on.Signature = sayAs(hangzhou, GuardStatement(testOrigin, on))
		l.done(cmd(started+1, on))
		if absent := must(l.s.AbsentGuardian(hangzhou, at))(t); absent != nil {
			t.Errorf("%s: %v is missed before it leaves", name, absent)
		}

		l.done(tt.leave(l.member(wenzhou))...)
		if absent := must(l.s.AbsentGuardian(hangzhou, at))(t); absent == nil || *absent != (AbsentGuardian{wenzhou, tt.until}) {
			t.Errorf("%s: %v is missed; want %s until %d", name, absent, wenzhou, tt.until)
		}
		if absent := must(l.s.AbsentGuardian(hangzhou, at+day))(t); (absent != nil) != (tt.until == 0) {
			t.Errorf("%s: after the waiting time %v is missed", name, absent)
		}
	}
}
