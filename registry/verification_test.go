package registry

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"dengbei/registry/registrypb"
)

// testVerification is question n to shangcheng, with an answer or without.
func testVerification(n int, answered bool) *registrypb.Verification {
	id := append(VerificationsSince(started+int64(n)), digestOf("verification", n)[:VerificationIDBytes-6]...)
	v := &registrypb.Verification{Id: id, Authority: shangcheng, Question: fmt.Appendf(nil, "question %d", n)}
	if answered {
		v.Answer = fmt.Appendf(nil, "answer %d", n)
	}
	return v
}

func verified(n int, records ...uint64) *registrypb.Verification {
	v := testVerification(n, true)
	v.Records = records
	return v
}

func TestVerifications(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s1", 2, 1)))...)
	changed := func(v *registrypb.Verification, f func(*registrypb.Verification)) *registrypb.Verification {
		f(v)
		return v
	}
	for i, tt := range []struct {
		name string
		give *registrypb.Verification
		want error
	}{
		{"a question for an officer", testVerification(1, false), nil},
		{"the same after a lost reply", testVerification(1, false), nil},
		{"one that is answered at once, about two records", verified(2, 0, 1), nil},
		{"an officer's answer", changed(verified(1, 1), func(v *registrypb.Verification) { v.Question = []byte("another") }), nil},
		{"another officer's after a lost reply", changed(verified(1, 0), func(v *registrypb.Verification) { v.Answer = []byte("another") }), nil},
		{"one about nothing that is registered", verified(3), nil},
		{"one that waits", testVerification(4, false), nil},
		{"no member", changed(verified(5), func(v *registrypb.Verification) { v.Authority = "330106" }), ErrNotMember},
		{"another centre's record", changed(verified(5, 0), func(v *registrypb.Verification) { v.Authority = wenzhou }), ErrUnknownRecord},
		{"no record", verified(5, 9), ErrUnknownRecord},
		{"a short ID", changed(verified(5), func(v *registrypb.Verification) { v.Id = v.Id[1:] }), ErrMalformed},
		{"no question", changed(verified(5), func(v *registrypb.Verification) { v.Question = nil }), ErrMalformed},
		{"records without an answer", changed(verified(5, 0), func(v *registrypb.Verification) { v.Answer = nil }), ErrMalformed},
		{"a time of its own", changed(verified(5), func(v *registrypb.Verification) { v.AnsweredAtMillis = 1 }), ErrMalformed},
		{"a time of its own, asked", changed(verified(5), func(v *registrypb.Verification) { v.AskedAtMillis = 1 }), ErrMalformed},
	} {
		if r := l.apply(cmd(started+int64(i), tt.give))[0]; !errors.Is(r.Err(), tt.want) || r.Existing != strings.Contains(tt.name, "lost reply") {
			t.Errorf("%s: Apply = %+v; want %v", tt.name, r, tt.want)
		}
	}

	first := must(l.s.Verification(shangcheng, testVerification(1, false).Id))(t)
	if got := fmt.Sprintf("%s, %s, %v, %d to %d", first.Question, first.Answer, first.Records, first.AskedAtMillis-started, first.AnsweredAtMillis-started); got != "question 1, answer 1, [1], 0 to 3" {
		t.Errorf("the question that an officer answered = %s", got)
	}
	if _, err := l.s.Verification(wenzhou, first.Id); !errors.Is(err, ErrNotFound) {
		t.Errorf("asked of another authority: %v; want ErrNotFound", err)
	}
	list := func(after []byte, waiting bool) string {
		var out []string
		if err := l.s.Verifications(shangcheng, after, waiting, func(v *registrypb.Verification) bool {
			out = append(out, string(v.GetQuestion()[len("question "):]))
			return len(out) < 3
		}); err != nil {
			t.Fatal(err)
		}
		return strings.Join(out, " ")
	}
	for _, tt := range []struct {
		after   []byte
		waiting bool
		want    string
	}{
		{nil, false, "1 2 3"}, {first.Id, false, "2 3 4"}, {VerificationsSince(started + 3), false, "3 4"}, {nil, true, "4"},
		{testVerification(4, false).Id, true, ""}, {first.Id, true, "4"},
	} {
		if got := list(tt.after, tt.waiting); got != tt.want {
			t.Errorf("Verifications(after %x, waiting %t) = %q; want %q", tt.after, tt.waiting, got, tt.want)
		}
	}

	// The history of each record has what was answered about it.
	for seq, want := range []string{"answer 2", "answer 2 answer 1"} {
		var got []string
		for _, e := range must(l.s.Events(must(l.s.RecordBySeq(uint64(seq)))(t), 10))(t) {
			if got = append(got, string(e.GetSealed())); e.GetKind() != "VERIFIED" || e.GetCentre() != shangcheng {
				t.Errorf("event %v of record %d", e, seq)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("events of record %d hold %q; want %q", seq, got, want)
		}
	}
	l.apply(cmd(started, change(about(0, testEvent("VERIFIED", 5)), func(e *registrypb.Event) { e.Sealed = nil })))
	if got := must(l.s.Events(must(l.s.RecordBySeq(0))(t), 10))(t); len(got) != 2 {
		t.Errorf("with an event that says nothing there are %d; want 2", len(got))
	}
}

func TestAdmitBoundsVerifications(t *testing.T) {
	l := newLog(t, testNetwork()...)
	for i, code := range []string{hangzhou, shangcheng, wenzhou} {
		l.apply(cmd(started, &registrypb.ReportLevel{Code: code, Serial: uint64(i + 1), Level: BuildLevel}))
	}
	for name, tt := range map[string]struct {
		change func(*registrypb.Verification)
		want   error
	}{
		"a good one":         {func(*registrypb.Verification) {}, nil},
		"a long question":    {func(v *registrypb.Verification) { v.Question = make([]byte, maxQuestionBytes+1) }, ErrTooLarge},
		"a long answer":      {func(v *registrypb.Verification) { v.Answer = make([]byte, maxAnswerBytes+1) }, ErrTooLarge},
		"too many records":   {func(v *registrypb.Verification) { v.Records = make([]uint64, maxVerifiedRecords+1) }, ErrTooLarge},
		"no division's name": {func(v *registrypb.Verification) { v.Authority = "999999" }, ErrUnknownCode},
	} {
		v := testVerification(1, true)
		tt.change(v)
		if err := l.s.Admit(cmd(started, v)); !errors.Is(err, tt.want) {
			t.Errorf("%s: Admit = %v; want %v", name, err, tt.want)
		}
	}
}

// A node of an older build would stop at a verification.
func TestVerificationsWaitForEveryBuild(t *testing.T) {
	l := newLog(t, testNetwork()...)
	asked := cmd(started, testVerification(1, true))
	if err := l.s.Admit(asked); !errors.Is(err, ErrLevel) {
		t.Errorf("Admit while nobody has said what he runs = %v; want ErrLevel", err)
	}
	for i, code := range []string{hangzhou, shangcheng, wenzhou} {
		l.apply(cmd(started, &registrypb.ReportLevel{Code: code, Serial: uint64(i + 1), Level: BuildLevel}))
	}
	if err := l.s.Admit(asked); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

func TestSealedCaseStaysWithItsRecords(t *testing.T) {
	l := newLog(t, testNetwork()...)
	part := testSubmission("s1", 1, 1)
	part.Class = "standard"
	part.SealedCase = make([]byte, maxCaseBytes+1)
	if err := l.s.Admit(cmd(started, part)); !errors.Is(err, ErrMalformed) {
		t.Errorf("a long case: %v; want ErrMalformed", err)
	}
	part.SealedCase = []byte("sealed")
	l.apply(cmd(started, part))
	if r := must(l.s.RecordBySeq(0))(t); string(r.GetSealedCase()) != "sealed" {
		t.Errorf("the record says %q of its case", r.GetSealedCase())
	}
}

// Every record gets a copy of its case, so that a small command could make every replica write gigabytes.
func TestCopiesOfACaseAreBounded(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.done(cmd(started, testStep(1, "a"))) // of the level from which on Apply has this rule
	most := maxCaseCopyBytes / maxCaseBytes
	withCase := func(records int) *registrypb.Command {
		part := testSubmission("s1", records, 1)
		part.Class, part.SealedCase = "standard", make([]byte, maxCaseBytes)
		return cmd(started, part)
	}
	if err := l.s.Admit(withCase(most + 1)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("Admit = %v; want ErrTooLarge", err)
	}
	if err := l.apply(withCase(most + 1))[0].Err(); !errors.Is(err, ErrMalformed) {
		t.Errorf("Apply = %v; want ErrMalformed", err)
	}
	l.done(withCase(most))
}
