package registry

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// testUse is request n at shangcheng, by account a, which waits for a week.
func testUse(n int) *registrypb.Use {
	return &registrypb.Use{Id: testVerification(n, false).GetId(), Centre: shangcheng, Request: fmt.Appendf(nil, "request %d", n),
		RequestedBy: digestOf("by", "a"), ExpiresAtMillis: started + 7*day}
}

// testUseDecision approves request n for one restore within a week, or refuses it.
func testUseDecision(n int, by string, approved bool) *registrypb.DecideUse {
	d := &registrypb.DecideUse{Id: testUse(n).GetId(), Centre: shangcheng, Approved: approved, DecidedBy: digestOf("by", by), Sealed: fmt.Appendf(nil,
		"by %s, %t", by, approved)}
	if approved {
		d.UntilMillis, d.Restores = started+7*day, 1
	}
	return d
}

// testRestore is restore n under a request.
func testRestore(n, use int, records ...uint64) *registrypb.Restore {
	return &registrypb.Restore{Id: testVerification(1000+n, false).GetId(), Centre: shangcheng, Use: testUse(use).GetId(), Order: fmt.Appendf(nil,
		"order %d", n), Records: records, BeganAtMillis: started}
}

// testUses are commands that have every outcome there is about use.
func testUses() []*registrypb.Command {
	late := testUse(91)
	late.ExpiresAtMillis = started + 2
	return []*registrypb.Command{
		cmd(started+1, testUse(90)), cmd(started+1, late), cmd(started+1, testUseDecision(90, "a", true)), cmd(started+1, testRestore(90, 90)),
		cmd(started+1, testUseDecision(90, "b", true)), cmd(started+1, testUseDecision(90, "c", true)), cmd(started+1, testRestore(90, 90)),
		cmd(started+1, testRestore(91, 90)), cmd(started+1, testRestore(91, 92)), cmd(started+2, testUseDecision(91, "b", true)),
		cmd(started+2, &registrypb.RefundRestore{Centre: shangcheng, Id: testRestore(90, 90).GetId()}),
	}
}

func TestUseNeedsAnotherOfficersApproval(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s1", 2, 1)))...)
	ended := func(r *registrypb.Restore) *registrypb.Restore {
		return change(r, func(r *registrypb.Restore) { r.Outcome, r.EndedAtMillis = []byte("outcome"), started+1 })
	}
	late := change(testUse(4), func(u *registrypb.Use) { u.ExpiresAtMillis = started + day })
	many := change(testUseDecision(3, "b", true), func(d *registrypb.DecideUse) { d.Restores = 2 })
	for i, tt := range []struct {
		name string
		at   int64
		give proto.Message
		want error
	}{
		{"a request", 0, testUse(1), nil},
		{"the same after a lost reply", 0, testUse(1), nil},
		{"a restore before the decision", 0, testRestore(1, 1, 0), ErrUseNotApproved},
		{"the applicant's own approval", 0, testUseDecision(1, "a", true), ErrUseOwn},
		{"another officer's", 0, testUseDecision(1, "b", true), nil},
		{"his after a lost reply", 0, testUseDecision(1, "b", true), nil},
		{"a second approval", 0, testUseDecision(1, "c", true), ErrUseDecided},
		{"a restore of what is another centre's", 0, change(testRestore(1, 1, 0), func(r *registrypb.Restore) { r.Centre, r.Use = wenzhou, nil }),
			ErrUnknownRecord},
		{"a restore of what is nobody's", 0, testRestore(1, 1, 7), ErrUnknownRecord},
		{"a restore", 0, testRestore(1, 1, 0, 1), nil},
		{"the same after a lost reply", 0, testRestore(1, 1, 0, 1), nil},
		{"a second one", 0, testRestore(2, 1, 0), ErrUseSpent},
		{"the end of the first", 0, ended(testRestore(1, 1, 0, 1)), nil},
		{"its end after a lost reply", 0, ended(testRestore(1, 1, 0, 1)), nil},
		{"a refund of no restore", 0, &registrypb.RefundRestore{Centre: shangcheng, Id: testRestore(2, 1).GetId()}, ErrMalformed},
		{"a refund", 0, &registrypb.RefundRestore{Centre: shangcheng, Id: testRestore(1, 1).GetId()}, nil},
		{"the refund after a lost reply", 0, &registrypb.RefundRestore{Centre: shangcheng, Id: testRestore(1, 1).GetId()}, nil},
		{"another request", 0, testUse(2), nil},
		{"which is refused", 0, testUseDecision(2, "b", false), nil},
		{"and then approved", 0, testUseDecision(2, "c", true), ErrUseDecided},
		{"a restore all the same", 0, testRestore(2, 2, 0), ErrUseNotApproved},
		{"one that is approved twice over", 0, testUse(3), nil},
		{"for two restores", 0, many, nil},
		{"the first", 0, testRestore(3, 3, 0), nil},
		{"a withdrawal, by whoever asked", 0, testUseDecision(3, "a", false), nil},
		{"the second", 0, testRestore(4, 3, 0), ErrUseNotApproved},
		{"one that waits for a day", 0, late, nil},
		{"and is decided on too late", day, testUseDecision(4, "b", true), ErrUseExpired},
		{"a request that is approved", day, testUse(5), nil},
		{"for some days", day, testUseDecision(5, "b", true), nil},
		{"a restore after them", 7 * day, testRestore(5, 5, 0), ErrUseExpired},
		{"one of an operator, without a request", 7 * day, ended(change(testRestore(6, 0, 1), func(r *registrypb.Restore) { r.Use = nil })), nil},
		{"a request that nobody made", 7 * day, testRestore(7, 9, 0), ErrUnknownUse},
		{"a request to a centre that is none", 7 * day, change(testUse(6), func(u *registrypb.Use) { u.Centre = "330106" }), ErrNotMember},
		{"one that says when it was made", 7 * day, change(testUse(6), func(u *registrypb.Use) {
			u.ExpiresAtMillis,
				u.RequestedAtMillis = started+9*day, 1
		}), ErrMalformed},
		{"a drill without an order", 7 * day, change(testRestore(7, 0, 0), func(r *registrypb.Restore) { r.Use, r.Order = nil, nil }), ErrMalformed},
		{"an end at no time", 7 * day, change(ended(testRestore(7, 0, 0)), func(r *registrypb.Restore) { r.Use, r.EndedAtMillis = nil, 0 }),
			ErrMalformed},
	} {
		r := l.apply(cmd(started+tt.at, tt.give))[0]
		if !errors.Is(r.Err(), tt.want) || r.Existing != strings.Contains(tt.name, "lost reply") {
			t.Fatalf("%d, %s: Apply = %+v; want %v", i, tt.name, r, tt.want)
		}
	}

	var waiting, all, restores []string
	err := errors.Join(
		l.s.Uses(shangcheng, nil, true, func(u *registrypb.Use) bool { waiting = append(waiting, string(u.GetRequest())); return true }),
		l.s.Uses(shangcheng, testUse(2).GetId(), false, func(u *registrypb.Use) bool {
			all = append(all,
				string(u.GetRequest()))
			return len(all) < 2
		}),
		l.s.Restores(shangcheng, nil, func(r *registrypb.Restore) bool {
			restores = append(restores, string(r.GetOrder())+" "+string(r.GetOutcome()))
			return true
		}))
	if got := fmt.Sprint(waiting, all, restores); err != nil ||
		got != "[request 4] [request 3 request 4] [order 1 outcome order 3  order 6 outcome]" {
		t.Errorf("lists = %s, %v", got, err)
	}
	if u := must(l.s.Use(shangcheng, testUse(3).GetId()))(t); u.GetRestores() != 1 || !errors.Is(MayRestore(u, started), ErrUseNotApproved) {
		t.Errorf("the withdrawn request = %v; want one restore, and no more", u)
	}
	// Each record's history says what came of it, or that it has begun.
	var history []string
	for _, e := range must(l.s.Events(must(l.s.RecordBySeq(0))(t), 10))(t) {
		history = append(history, e.GetKind()+" "+string(e.GetSealed()))
	}
	if got := strings.Join(history, ", "); got != "RESTORED outcome, RESTORED order 3" {
		t.Errorf("the history of the first record = %s", got)
	}
}

func TestAdmitBoundsUse(t *testing.T) {
	l := newLog(t, testNetwork()...)
	for i, code := range []string{hangzhou, shangcheng, wenzhou} {
		l.apply(cmd(started, &registrypb.ReportLevel{Code: code, Serial: uint64(i + 1), Level: BuildLevel}))
	}
	for name, tt := range map[string]struct {
		give proto.Message
		want error
	}{
		"a request":     {testUse(1), nil},
		"a long one":    {change(testUse(1), func(u *registrypb.Use) { u.Request = make([]byte, maxUseText+1) }), ErrTooLarge},
		"a patient one": {change(testUse(1), func(u *registrypb.Use) { u.ExpiresAtMillis = started + 91*day }), ErrMalformed},
		"an approval":   {testUseDecision(1, "b", true), nil},
		"one for ever": {change(testUseDecision(1, "b", true), func(d *registrypb.DecideUse) { d.UntilMillis = started + 2000*day }),
			ErrMalformed},
		"a long decision": {change(testUseDecision(1, "b", true), func(d *registrypb.DecideUse) { d.Sealed = make([]byte, maxUseText+1) }),
			ErrTooLarge},
		"a restore":               {testRestore(1, 1), nil},
		"a large one":             {testRestore(1, 1, make([]uint64, MaxRestoredRecords+1)...), ErrTooLarge},
		"one with a long outcome": {change(testRestore(1, 1), func(r *registrypb.Restore) { r.Outcome = make([]byte, maxUseText+1) }), ErrTooLarge},
		"no division's name":      {change(testRestore(1, 1), func(r *registrypb.Restore) { r.Centre = "999999" }), ErrUnknownCode},
	} {
		if err := l.s.Admit(cmd(started, tt.give)); !errors.Is(err, tt.want) {
			t.Errorf("%s: Admit = %v; want %v", name, err, tt.want)
		}
	}
}
