package registry

import "testing"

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
