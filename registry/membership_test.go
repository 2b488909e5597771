package registry

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// orderly is a network of level 2 in which wenzhou votes, and holds all of shangcheng's repository.
func orderly(t *testing.T) *log {
	t.Helper()
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s1", 1, 1)), cmd(started, testReceipt(1, 3)))...)
	l.done(cmd(started+1, testVote(l.member(wenzhou))))
	return l
}

func (l *log) member(code string) *registrypb.Member {
	l.t.Helper()
	return must(l.s.Member(code))(l.t)
}

// done applies commands that must succeed.
func (l *log) done(commands ...*registrypb.Command) {
	l.t.Helper()
	for i, r := range l.apply(commands...) {
		if r.Err() != nil {
			l.t.Fatalf("command %d: %v", i, r.Err())
		}
	}
}

func TestApplyOrdersAboutMembers(t *testing.T) {
	const at = started + 2
	for _, tt := range []struct {
		name   string
		before func(*log) []*registrypb.Command // nil = none
		give   func(*log) proto.Message
		want   error
	}{
		{"promotion", nil, func(l *log) proto.Message { return testVote(l.member(shangcheng)) }, nil},
		{"promotion without the key of the log", nil, func(l *log) proto.Message {
			return change(testVote(l.member(shangcheng)), func(c *registrypb.ChangeVote) { c.SealedLogKey = nil })
		}, ErrMalformed},
		{"promotion by the centre itself", nil, func(l *log) proto.Message {
			return change(testVote(l.member(shangcheng)), func(c *registrypb.ChangeVote) {
				c.By, c.Signature = shangcheng, sayAs(shangcheng, VoteStatement(testOrigin, l.member(shangcheng), c.SealedLogKey))
			})
		}, ErrSignature},
		{"promotion with another copy of the log's key than was ordered", nil, func(l *log) proto.Message {
			return change(testVote(l.member(shangcheng)), func(c *registrypb.ChangeVote) { c.SealedLogKey = []byte("rubbish") })
		}, ErrSignature},
		{"promotion with a signature that was used before", func(l *log) []*registrypb.Command {
			m := l.member(shangcheng)
			promoted := change(m, func(m *registrypb.Member) { m.Voter, m.VoteChangedAtMillis = true, []int64{at} })
			return []*registrypb.Command{cmd(at, testVote(m)), cmd(at, testVote(promoted))}
		}, func(l *log) proto.Message {
			return testVote(change(l.member(shangcheng), func(m *registrypb.Member) { m.VoteChangedAtMillis = nil }))
		}, ErrSignature},
		{"promotion of a former enrolment", nil, func(l *log) proto.Message {
			return testVote(change(l.member(shangcheng), func(m *registrypb.Member) { m.Serial = 9 }))
		}, ErrNotMember},
		{"demotion", nil, func(l *log) proto.Message { return testVote(l.member(wenzhou)) }, nil},
		{"demotion of the centre with the CA", nil, func(l *log) proto.Message { return testVote(l.member(hangzhou)) }, ErrCAHolder},

		{"removal by two officers", func(l *log) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testRemovalOrder(l.member(wenzhou), "a"))}
		}, func(l *log) proto.Message { return testRemoval(l.member(wenzhou), "a", "b") }, nil},
		{"removal by one officer", func(l *log) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testRemovalOrder(l.member(wenzhou), "a"))}
		}, func(l *log) proto.Message { return testRemoval(l.member(wenzhou), "a", "a") }, ErrOneOfficer},
		{"removal that nobody prepared", nil, func(l *log) proto.Message { return testRemoval(l.member(wenzhou), "a", "b") }, ErrNotOrdered},
		{"removal whose preparation was replaced", func(l *log) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testRemovalOrder(l.member(wenzhou), "a")), cmd(at, testRemovalOrder(l.member(wenzhou), "c"))}
		}, func(l *log) proto.Message { return testRemoval(l.member(wenzhou), "a", "b") }, ErrNotOrdered},
		{"removal that comes too late", func(l *log) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testRemovalOrder(l.member(wenzhou), "a")), cmd(started+7*day, testRegistrant(shangcheng+"/x"))}
		}, func(l *log) proto.Message { return testRemoval(l.member(wenzhou), "a", "b") }, ErrOrderExpired},
		{"removal that the centre with the CA did not decide", func(l *log) []*registrypb.Command {
			return []*registrypb.Command{cmd(at, testRemovalOrder(l.member(wenzhou), "a"))}
		}, func(l *log) proto.Message {
			return change(testRemoval(l.member(wenzhou), "a", "b"), func(c *registrypb.RemoveMember) { c.Officer = "c" })
		}, ErrSignature},
		{"preparation that the centre with the CA did not sign", nil, func(l *log) proto.Message {
			return signRemovalOrder(change(testRemovalOrder(l.member(wenzhou), "a"), func(c *registrypb.PrepareRemoval) { c.By = shangcheng }))
		}, ErrSignature},
		{"preparation without a reason", nil, func(l *log) proto.Message {
			return signRemovalOrder(change(testRemovalOrder(l.member(wenzhou), "a"), func(c *registrypb.PrepareRemoval) { c.Reason = " " }))
		}, ErrMalformed},
		{"preparation for the centre with the CA", nil, func(l *log) proto.Message { return testRemovalOrder(l.member(hangzhou), "a") }, ErrCAHolder},
		{"replacement that the CA did not sign", nil, func(*log) proto.Message {
			return change(testInvitation(wenzhou, 2, true), func(c *registrypb.InviteMember) { c.Signature = sayAsCA(nil) })
		}, ErrSignature},
		{"replacement of a member that was replaced already", nil, func(*log) proto.Message {
			return change(testInvitation(wenzhou, 2, true), func(c *registrypb.InviteMember) { c.Replaces = wenzhou + "-2" })
		}, ErrActiveMember},
		{"replacement", nil, func(*log) proto.Message { return testInvitation(wenzhou, 2, true) }, nil},
		{"replacement of the centre with the CA", nil, func(*log) proto.Message { return testInvitation(hangzhou, 2, true) }, ErrCAHolder},
		{"CA at another voter, as it says itself", nil, func(*log) proto.Message { return &registrypb.MoveCA{Code: wenzhou, Serial: 3} }, ErrSignature},

		{"build below the log", nil, func(*log) proto.Message { return &registrypb.ReportLevel{Code: wenzhou, Serial: 3, Level: 1} }, ErrLevel},
		{"newer build", nil, func(*log) proto.Message {
			return &registrypb.ReportLevel{Code: wenzhou, Serial: 3, Level: BuildLevel + 1}
		}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := orderly(t)
			if tt.before != nil {
				l.done(tt.before(l)...)
			}
			c := cmd(at, tt.give(l))
			before := must(l.s.AllMembers())(t)
			r := l.apply(c)[0]
			if !errors.Is(r.Err(), tt.want) || r.Existing {
				t.Fatalf("result %+v, %v; want %v", r, r.Err(), tt.want)
			}
			after := must(l.s.AllMembers())(t)
			if tt.want != nil && !slices.EqualFunc(before, after, func(a, b *registrypb.Member) bool { return proto.Equal(a, b) }) {
				t.Error("a refused command changed a member")
			}
			if _, isReplacement := c.GetKind().(*registrypb.Command_InviteMember); isReplacement {
				return // a token is used once
			}
			if again := l.apply(c)[0]; tt.want == nil && (again.Err() != nil || !again.Existing) {
				t.Errorf("the same again: %+v, %v; want its first outcome", again, again.Err())
			}
		})
	}
}

// A removed centre keeps its records, and nobody takes its place until it is invited.
func TestRemovedCentreLeavesItsRecords(t *testing.T) {
	l := orderly(t)
	m := l.member(shangcheng)
	l.done(cmd(started+2, testRemovalOrder(m, "a")), cmd(started+3, testRemoval(m, "a", "b")))
	if _, err := l.s.Member(shangcheng); !errors.Is(err, ErrNotFound) {
		t.Errorf("Member = %v; want ErrNotFound", err)
	}
	gone := must(l.s.MemberByServerID(MemberID(m)))(t)
	if gone.GetRevokedReason() != "merged" || gone.GetRemoval().GetOfficer() != "a" || gone.GetRemovedBy() != "b" {
		t.Errorf("removed member %v; want who decided what and why", gone)
	}
	rec := must(l.s.RecordBySeq(0))(t)
	if copies := must(l.s.OffsiteCopies(rec))(t); rec.GetEnded() != nil || len(copies) != 1 {
		t.Errorf("record %v, copies %v; want it in force, with its copy", rec, copies)
	}
	l.done(cmd(started+4, testInvitation(shangcheng, 2, false)), cmd(started+5, testEnrolment(shangcheng, 2)))
}

// What the leader refuses names what is in the way, and the way out.
func TestAdmitOrdersAboutMembers(t *testing.T) {
	const at = started + 2
	repository := RepositoryID(shangcheng, "standard", 1)
	quorum := func(n uint32) func(*log) {
		return func(l *log) { // as if it had been founded so
			l.apply(cmd(at, testRegistrant(shangcheng+"/y")))
			tx := newTx(l.s)
			tx.changeNetwork(func(x *registrypb.Network) { x.Quorum = n })
			tx.commit()
		}
	}
	for _, tt := range []struct {
		name   string
		before func(*log)
		give   func(*log) proto.Message
		want   error
		texts  []string
	}{
		{"demotion below the quorum", quorum(2), func(l *log) proto.Message { return testVote(l.member(wenzhou)) },
			ErrFewVoters, []string{"330300-3", "1 voters are left", "needs 2", "network promote"}},
		{"removal of a voter below the quorum", quorum(2), func(l *log) proto.Message { return testRemovalOrder(l.member(wenzhou), "a") },
			ErrFewVoters, []string{"network promote"}},
		{"demotion of the centre with the CA", nil, func(l *log) proto.Message { return testVote(l.member(hangzhou)) },
			ErrCAHolder, []string{"330100-1", "network take-ca"}},
		{"removal of the centre with the CA", nil, func(l *log) proto.Message { return testRemovalOrder(l.member(hangzhou), "a") },
			ErrCAHolder, []string{"330100-1", "network take-ca"}},
		{"demotion", nil, func(l *log) proto.Message { return testVote(l.member(wenzhou)) }, nil, nil},
		{"removal of a centre whose repository another one holds", nil, func(l *log) proto.Message { return testRemovalOrder(l.member(shangcheng), "a") }, nil, nil},
		{"removal of a centre whose newest backup nobody else has", func(l *log) { l.done(cmd(at, testSubmission("s2", 1, 2))) },
			func(l *log) proto.Message { return testRemovalOrder(l.member(shangcheng), "a") },
			ErrLastCopy, []string{repository, "330102-2", "agreement propose", "--give-up"}},
		{"the same, given up", func(l *log) { l.done(cmd(at, testSubmission("s2", 1, 2))) },
			func(l *log) proto.Message { return testRemovalOrder(l.member(shangcheng), "a", repository) }, nil, nil},
		{"removal of a holder whose owner has its own", nil, func(l *log) proto.Message { return testRemovalOrder(l.member(wenzhou), "a") }, nil, nil},
		{"removal of the only holder of a removed centre's repository", func(l *log) {
			m := l.member(shangcheng)
			l.done(cmd(at, testRemovalOrder(m, "a")), cmd(at, testRemoval(m, "a", "b")))
		}, func(l *log) proto.Message { return testRemovalOrder(l.member(wenzhou), "a") }, ErrLastCopy, []string{repository, "330300-3"}},
		{"removal of the only holder for a centre that was enrolled again", func(l *log) {
			m := l.member(shangcheng)
			l.done(cmd(at, testRemovalOrder(m, "a")), cmd(at, testRemoval(m, "a", "b")), cmd(at, testInvitation(shangcheng, 2, false)), cmd(at, testEnrolment(shangcheng, 2)))
		}, func(l *log) proto.Message { return testRemovalOrder(l.member(wenzhou), "a") }, ErrLastCopy, []string{repository}},
		{"decision after the last other copy went", func(l *log) {
			l.done(cmd(at, testRemovalOrder(l.member(shangcheng), "a")), cmd(at, testSubmission("s2", 1, 2)))
		}, func(l *log) proto.Message { return testRemoval(l.member(shangcheng), "a", "b") }, ErrLastCopy, []string{repository}},
		{"decision by the same officer", func(l *log) { l.done(cmd(at, testRemovalOrder(l.member(shangcheng), "a"))) },
			func(l *log) proto.Message { return testRemoval(l.member(shangcheng), "a", "a") }, ErrOneOfficer, []string{"330102-2", "account add"}},
		{"decision without a preparation", nil, func(l *log) proto.Message { return testRemoval(l.member(shangcheng), "a", "b") },
			ErrNotOrdered, []string{"330102-2", "network remove"}},
		{"preparation that waits for a year", nil, func(l *log) proto.Message {
			return change(testRemovalOrder(l.member(shangcheng), "a"), func(c *registrypb.PrepareRemoval) { c.ExpiresAtMillis = started + 365*day })
		}, ErrMalformed, []string{"90 days"}},
		{"preparation with a novel as reason", nil, func(l *log) proto.Message {
			return change(testRemovalOrder(l.member(shangcheng), "a"), func(c *registrypb.PrepareRemoval) { c.Reason = strings.Repeat("x", 2000) })
		}, ErrMalformed, nil},
		{"vote of no member", nil, func(l *log) proto.Message { return &registrypb.ChangeVote{Code: "330106", Serial: 7, Voter: true} }, ErrNotMember, []string{"330106-7"}},
		{"agreement with a centre that will be away", func(l *log) { l.done(cmd(at, &registrypb.DrainMember{Code: wenzhou, Serial: 3})) },
			func(*log) proto.Message { return testAgreement("a2") }, ErrDraining, []string{"330300-3", "drain --undo"}},
		{"the end of an agreement with it", func(l *log) { l.done(cmd(at, &registrypb.DrainMember{Code: wenzhou, Serial: 3})) },
			func(*log) proto.Message {
				return change(testAgreement("a1"), func(a *registrypb.Agreement) { a.Ended = true })
			}, nil, nil},
		{"agreement with a centre that is back", func(l *log) {
			l.done(cmd(at, &registrypb.DrainMember{Code: wenzhou, Serial: 3}), cmd(at, &registrypb.DrainMember{Code: wenzhou, Serial: 3, Ended: true}))
		}, func(*log) proto.Message { return testAgreement("a2") }, nil, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := orderly(t)
			if tt.before != nil {
				tt.before(l)
			}
			err := l.s.Admit(cmd(at, tt.give(l)))
			if !errors.Is(err, tt.want) || tt.want == nil && err != nil {
				t.Fatalf("Admit = %v; want %v", err, tt.want)
			}
			for _, text := range tt.texts {
				if !strings.Contains(err.Error(), text) {
					t.Errorf("%q does not say %q", err, text)
				}
			}
		})
	}
}
