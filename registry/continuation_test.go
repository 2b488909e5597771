package registry

import (
	"errors"
	"slices"
	"testing"

	"dengbei/registry/registrypb"
)

// testContinuation has a new machine take the place of the founder of [testNetwork], which was its only voter. It lacks the CA's signature,
// which [cmd] adds.
func testContinuation(t testing.TB, s *State) *registrypb.RecoverNetwork {
	member, lost := testMember(hangzhou, true, 9), []string{ServerID(hangzhou, 1)}
	notice := &registrypb.LossNotice{Lost: lost, Successor: ServerID(hangzhou, 4), CredentialSha256: member.GetCredentialSha256()}
	notice.Signature = sayAsCA(LossStatement(testOrigin, notice))

	key := testLogKey(t, s, 77)
	key.Copies = []*registrypb.LogKeyCopy{{Code: hangzhou, Serial: 4, Sealed: []byte("sealed")}}
	jump := &registrypb.SerialJump{Year: uint32(Year(started)), Skipped: 1_000_000, KnownUntilMillis: started, Restricts: true}

	return &registrypb.RecoverNetwork{
		Member: member, Lost: lost, Reason: "fire", Continuation: &registrypb.Continuation{Notice: notice, LogKey: key, Jump: jump},
	}
}

func testDecisions(by string, recoveries uint32) *registrypb.ConfirmDecisions {
	c := &registrypb.ConfirmDecisions{Code: shangcheng, Serial: 2, Recoveries: recoveries}
	c.Signature = sayAs(by, DecisionsStatement(testOrigin, c))
	return c
}

func TestContinuationSkipsSerialsAndReplacesTheLogKey(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, &registrypb.NoteKeys{}), cmd(started, testSubmission("before", 2, 1)))...)
	c := testContinuation(t, l.s)
	if err := l.apply(cmd(started, c))[0].Err(); err != nil {
		t.Fatal(err)
	}
	l.apply(cmd(started, c)) // a leader that repeats it must not skip again

	network := must(l.s.Network())(t)
	if network.GetCaHolder() != ServerID(hangzhou, 4) || network.GetLevel() != 7 {
		t.Errorf("the CA is at %s, the log is of level %d; want the new machine and 7", network.GetCaHolder(), network.GetLevel())
	}
	if got, want := must(l.s.Policy())(t).Spec().Logs[0].VKey, c.GetContinuation().GetLogKey().GetVkey(); got != want {
		t.Errorf("the next checkpoint is signed with %s; want %s", got, want)
	}

	l.apply(cmd(started, testSubmission("after", 1, 2)), cmd(started+366*day, testSubmission("next year", 1, 3)))
	for _, n := range []Number{{shangcheng, Year(started), 1_000_003}, {shangcheng, Year(started + 366*day), 1}} {
		if _, err := l.s.RecordByNumber(n.String()); err != nil {
			t.Errorf("record %s: %v", n, err)
		}
	}
	if got := must(l.s.RegisteredBy(shangcheng))(t); got != 4 {
		t.Errorf("RegisteredBy = %d; want 4, without the skipped serials", got)
	}
}

func TestRefusedContinuationRevokesNobody(t *testing.T) {
	for _, tt := range []struct {
		name   string
		signed bool // by the CA, with the change
		change func(*registrypb.Continuation)
		want   error
	}{
		{"a smaller jump", false, func(x *registrypb.Continuation) { x.Jump.Skipped = 1 }, ErrSignature},
		{"no restriction", false, func(x *registrypb.Continuation) { x.Jump.Restricts = false }, ErrSignature},
		{"a further follower", false, func(x *registrypb.Continuation) { x.Followers = []string{"330300-3"} }, ErrSignature},
		{"another copy of the key", false, func(x *registrypb.Continuation) { x.LogKey.Copies[0].Sealed = []byte("x") }, ErrSignature},
		{"a notice without a signature", true, func(x *registrypb.Continuation) { x.Notice.Signature = nil }, ErrSignature},
		{"the notice of another machine", true, func(x *registrypb.Continuation) { x.Notice.CredentialSha256 = digestOf("x") }, ErrMalformed},
		{"a jump under the old key", true, func(x *registrypb.Continuation) { x.LogKey = nil }, ErrMalformed},
		{"a key that no voter gets", true, func(x *registrypb.Continuation) { x.LogKey.Copies = nil }, ErrNotMember},
		{"the old key", true, func(x *registrypb.Continuation) { x.LogKey.Vkey = testFounding().GetLogVkey() }, ErrKeyTaken},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newLog(t, testNetwork()...)
			c := testContinuation(t, l.s)
			if !tt.signed {
				c.Signature = sayAsCA(RecoveryStatement(testOrigin, c))
			}
			tt.change(c.GetContinuation())

			err := l.apply(cmd(started, c))[0].Err()
			if founder := must(l.s.Member(hangzhou))(t); !errors.Is(err, tt.want) || founder.GetSerial() != 1 {
				t.Errorf("%v, with the member %s; want %v, and the founder", err, MemberID(founder), tt.want)
			}
		})
	}
}

func TestEachCentreConfirmsOnlyItsOwnDecisions(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.apply(cmd(started, testContinuation(t, l.s)))
	all, others := []string{hangzhou, shangcheng, wenzhou}, []string{hangzhou, wenzhou}

	for _, tt := range []struct {
		name string
		give *registrypb.ConfirmDecisions
		want error
		left []string
	}{
		{"by another authority", testDecisions(wenzhou, 1), ErrSignature, all},
		{"from before the recovery", testDecisions(shangcheng, 0), nil, all},
		{"for a recovery to come", testDecisions(shangcheng, 2), ErrMalformed, all},
		{"its own", testDecisions(shangcheng, 1), nil, others},
		{"again after a lost reply", testDecisions(shangcheng, 1), nil, others},
	} {
		err := l.apply(cmd(started, tt.give))[0].Err()
		if got := must(l.s.Network())(t).GetRecoveries()[0].GetUnconfirmed(); !errors.Is(err, tt.want) || !slices.Equal(got, tt.left) {
			t.Errorf("%s: %v, unconfirmed %q; want %v, %q", tt.name, err, got, tt.want, tt.left)
		}
	}
}
