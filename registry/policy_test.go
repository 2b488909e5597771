package registry

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"strings"
	"sync"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// generation is a signing key of a test centre: its first one, or the one after so many rotations.
func generation(purpose, code string, n int) ed25519.PrivateKey {
	if n == 0 {
		return testKey(purpose, code)
	}
	return testKey(purpose, code, n)
}

// drawn are the private keys that tests have rotated to, but for receipt keys, by verifier key.
var drawn sync.Map

// private returns the key that a test drew for a verifier key, or the first one.
func private(vkey string, first ed25519.PrivateKey) ed25519.PrivateKey {
	if k, ok := drawn.Load(vkey); ok {
		return k.(ed25519.PrivateKey)
	}
	return first
}

// testRotation gives a member keys of a generation in the place of those that it has.
func testRotation(m *registrypb.Member, n int) *registrypb.RotateKeys {
	code := m.GetCode()
	c := &registrypb.RotateKeys{Code: code, Serial: m.GetSerial(), CosignerVkey: cosignerOf(code, generation("cosigner", code, n)).VKey(),
		AuthorityVkey: testAuthority(code, generation("authority", code, n)), ReceiptKey: publicKey(generation("receipt", code, n))}
	drawn.Store(c.CosignerVkey, generation("cosigner", code, n))
	drawn.Store(c.AuthorityVkey, generation("authority", code, n))
	for _, g := range []int{n - 1, n} {
		for _, purpose := range []string{"cosigner", "authority", "receipt"} {
			c.Signatures = append(c.Signatures, ed25519.Sign(generation(purpose, code, g), KeyStatement(testOrigin, c)))
		}
	}
	return c
}

func logKey(n int) ed25519.PrivateKey { return testKey("log", n) }

// testLogKey brings another key of the log to the present voters.
func testLogKey(t testing.TB, s *State, n int) *registrypb.RotateLogKey {
	t.Helper()
	k := logKey(n)
	c := &registrypb.RotateLogKey{Vkey: testVKey(testOrigin, k)}
	drawn.Store(c.Vkey, k)
	c.Signature = ed25519.Sign(k, LogKeyStatement(testOrigin, c.Vkey))
	for _, m := range must(s.Voters())(t) {
		c.Copies = append(c.Copies, &registrypb.LogKeyCopy{Code: m.GetCode(), Serial: m.GetSerial(), Sealed: []byte("sealed " + MemberID(m))})
	}
	return c
}

// testHeld is a voter's word that it has the log's next key.
func testHeld(m *registrypb.Member, vkey string) *registrypb.ConfirmLogKey {
	k := private(m.GetAuthorityVkey(), testKey("authority", m.GetCode()))
	return &registrypb.ConfirmLogKey{Code: m.GetCode(), Serial: m.GetSerial(), Vkey: vkey,
		Signature: base64.StdEncoding.EncodeToString(ed25519.Sign(k, HeldKeyStatement(testOrigin, MemberID(m), vkey)))}
}

// countersign signs a checkpoint with the keys that the policy in force names, as far as the test centres have had them.
func countersign(s *State, size uint64, root [32]byte) (*registrypb.PublishCheckpoint, error) {
	policy, err := s.Policy()
	if err != nil {
		return nil, err
	}
	cp := tlog.Checkpoint{Origin: testOrigin, Size: size, Root: root}
	k := private(policy.Spec().Logs[0].VKey, testKey("log"))
	half := func(b []byte) string { return base64.StdEncoding.EncodeToString(append([]byte{1}, b...)) }
	signer, err := note.NewSigner(strings.Replace("PRIVATE+KEY+"+testVKey(testOrigin, k), half(publicKey(k)), half(k.Seed()), 1))
	if err != nil {
		return nil, err
	}
	signed, err := tlog.SignCheckpoint(cp, signer)
	if err != nil {
		return nil, err
	}
	var lines []string
	for _, w := range policy.Spec().Witnesses {
		line, err := cosignerOf(w.Name, private(w.VKey, testKey("cosigner", w.Name))).Cosign(cp.String(), 1)
		if err != nil {
			return nil, err
		}
		lines = append(lines, line)
	}
	text, _, err := policy.Assemble(signed, lines)
	return &registrypb.PublishCheckpoint{Size: size, Root: root[:], Note: text}, err
}

// publish publishes a checkpoint of the whole log, and returns it.
func (l *log) publish() *registrypb.Checkpoint {
	l.t.Helper()
	c, err := countersign(l.s, l.s.Size(), must(l.s.Root(l.s.Size()))(l.t))
	if err != nil {
		l.t.Fatal(err)
	}
	l.does(c)
	return must(l.s.LatestCheckpoint())(l.t)
}

// does applies one command, which must do something.
func (l *log) does(kind any) {
	l.t.Helper()
	if r := l.apply(cmd(started, kind))[0]; r.Err() != nil || r.Existing {
		l.t.Fatalf("%T = %+v; want it done", kind, r)
	}
}

// voters are a network of three.
func voters(t testing.TB) *log {
	l := newLog(t, cmd(started, testFounding()))
	for _, code := range []string{wenzhou, "330200"} {
		l.enrolVoter(code, 1)
	}
	l.does(testRegistrant(hangzhou + "/rsj"))
	return l
}

func (l *log) enrolVoter(code string, n int) {
	l.t.Helper()
	e := testEnrolment(code, n)
	e.Member.Voter = true
	l.revoke(code, n, true)
	l.does(e)
}

// revoke invites a centre again, by which the member that it is goes.
func (l *log) revoke(code string, n int, voter bool) {
	l.t.Helper()
	i := testInvitation(code, n, false)
	i.Voter = voter
	if m, err := l.s.Member(code); err == nil {
		i.Replaces = MemberID(m)
	}
	l.does(i)
}

func follow(t testing.TB, s *State, from *tlog.Policy) *tlog.Trail {
	t.Helper()
	file := must(tlog.FormatHistory(must(s.PolicyHistory())(t)))(t)
	return must(from.Follow(must(tlog.ParseHistory(file))(t)))(t)
}

// A policy is in force from the checkpoint on that covers it, which those have countersigned whom the log named before.
func TestPolicyIsProvenUnderTheOneBefore(t *testing.T) {
	l := voters(t)
	l.does(&registrypb.NoteKeys{})
	if r := l.apply(cmd(started, &registrypb.NoteKeys{}))[0]; !r.Existing || l.s.Size() != 1 {
		t.Fatalf("NoteKeys again = %+v, log of %d; want nothing new", r, l.s.Size())
	}
	l.publish()
	first := must(l.s.Policy())(t)

	voter := must(l.s.Member(wenzhou))(t)
	l.does(testRotation(voter, 1))
	if got := must(l.s.Policy())(t); got.Spec().Witnesses[2] != first.Spec().Witnesses[2] {
		t.Error("the new cosigner key counts before a checkpoint proves it")
	}
	root := must(l.s.Root(l.s.Size()))(t)
	if r := l.apply(cmd(started, &registrypb.PublishCheckpoint{Size: l.s.Size(), Root: root[:], Note: []byte("note")}))[0]; !errors.Is(r.Err(), ErrSignature) {
		t.Errorf("a checkpoint that nobody countersigned = %+v; want ErrSignature", r)
	}
	crossing := l.publish()
	if _, err := first.Check(crossing.GetNote()); err != nil {
		t.Errorf("the checkpoint that proves the new policy, under the old one: %v", err)
	}
	second := must(l.s.Policy())(t)
	if second.Spec().Witnesses[2].VKey != testRotation(voter, 1).GetCosignerVkey() {
		t.Error("the new cosigner key does not count after its checkpoint")
	}
	if p := must(l.s.PolicyOf(crossing))(t); p.Spec().Witnesses[2] != first.Spec().Witnesses[2] {
		t.Error("PolicyOf the checkpoint is not the policy that it was countersigned under")
	}

	// The voter that had the log's key leaves: who follows gets another one.
	l.enrolVoter("330200", 2)
	l.does(testLogKey(t, l.s, 7))
	next := testVKey(testOrigin, logKey(7))
	for i, m := range must(l.s.Voters())(t) {
		if got := must(l.s.Network())(t); got.GetLogVkey() == next {
			t.Errorf("the log has its next key after %d of 3 voters have it", i)
		}
		l.does(testHeld(m, next))
	}
	l.publish()
	if got := must(l.s.Policy())(t).Spec().Logs[0].VKey; got != next {
		t.Errorf("the log signs with %s; want its next key", got)
	}

	// From the first policy and the file alone to the last one.
	l.does(testRotation(must(l.s.Member(wenzhou))(t), 2))
	l.publish()
	trail := follow(t, l.s, first)
	if got := trail.Policies[len(trail.Policies)-1]; !bytes.Equal(got.Format(), must(l.s.Policy())(t).Format()) || trail.Rest != 0 {
		t.Errorf("the history leads to\n%s\nafter %d links, %d left; want\n%s", got.Format(), trail.Links, trail.Rest, must(l.s.Policy())(t).Format())
	}
	if n, err := l.s.Registrations(); err != nil || n != 0 {
		t.Errorf("Registrations() = %d, %v; policies are none", n, err)
	}
}

// A log must go on when a policy can be satisfied no more. What its history cannot prove, it does not claim.
func TestPolicyWhoseVotersAreGone(t *testing.T) {
	l := voters(t)
	l.does(&registrypb.NoteKeys{})
	l.publish()
	first := must(l.s.Policy())(t)
	l.revoke(wenzhou, 2, false)
	l.revoke("330200", 2, false)
	l.does(&registrypb.NoteKeys{})
	l.publish()
	if got := must(l.s.Policy())(t).Spec().Witnesses; len(got) != 1 {
		t.Errorf("witnesses %v; want the one voter that is left", got)
	}
	if trail := follow(t, l.s, first); trail.Links != 1 || trail.Rest != 1 {
		t.Errorf("%d links were followed and %d left; want the gap to be seen", trail.Links, trail.Rest)
	}
}

func TestAuthorityKeysBeforeAGapStayProven(t *testing.T) {
	l := voters(t)
	publish := func() *tlog.Policy {
		l.apply(cmd(started, &registrypb.NoteKeys{}))
		l.publish()
		return must(l.s.Policy())(t)
	}
	first := publish()
	l.revoke(shangcheng, 1, false)
	l.does(testEnrolment(shangcheng, 1))
	want := publish()
	l.revoke(wenzhou, 2, false)
	l.revoke("330200", 2, false)
	publish()
	if trail := follow(t, l.s, first); !bytes.Equal(trail.Policies[0].Format(), want.Format()) || trail.Rest != 1 {
		t.Errorf("the history leads to\n%s\nwith %d links left; want one, and\n%s", trail.Policies[0].Format(), trail.Rest, want.Format())
	}
}

func TestRotateKeysRefusals(t *testing.T) {
	l := newLog(t, testNetwork()...)
	m := must(l.s.Member(shangcheng))(t)
	for _, tt := range []struct {
		name string
		f    func(*registrypb.RotateKeys)
		want error
	}{
		{"another enrolment", func(c *registrypb.RotateKeys) { c.Serial++ }, ErrNotMember},
		{"without the old authority key", func(c *registrypb.RotateKeys) { c.Signatures[1] = c.Signatures[0] }, ErrSignature},
		{"without the new cosigner key", func(c *registrypb.RotateKeys) { c.Signatures[3] = nil }, ErrSignature},
		{"with fewer signatures", func(c *registrypb.RotateKeys) { c.Signatures = c.Signatures[:3] }, ErrSignature},
		{"a key of another centre", func(c *registrypb.RotateKeys) {
			c.AuthorityVkey = testAuthority(shangcheng, testKey("authority", wenzhou))
		}, ErrKeyTaken},
		{"one key for two purposes", func(c *registrypb.RotateKeys) {
			c.AuthorityVkey = testAuthority(shangcheng, generation("cosigner", shangcheng, 1))
		}, ErrKeyTaken},
		{"the same receipt key", func(c *registrypb.RotateKeys) { c.ReceiptKey = m.GetReceiptKey() }, ErrKeyTaken},
		{"a key with another name", func(c *registrypb.RotateKeys) {
			c.AuthorityVkey = testVKey("x", generation("authority", shangcheng, 1))
		}, ErrMalformed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			size := l.s.Size()
			if r := l.apply(cmd(started, change(testRotation(m, 1), tt.f)))[0]; !errors.Is(r.Err(), tt.want) || l.s.Size() != size {
				t.Errorf("Apply = %+v; want %v and the log as it was", r, tt.want)
			}
		})
	}
	l.does(testRotation(m, 1))
	if r := l.apply(cmd(started, testRotation(m, 1)))[0]; !r.Existing {
		t.Errorf("RotateKeys after a lost reply = %+v; want it existing", r)
	}
	now := must(l.s.Member(shangcheng))(t)
	if got := now.GetFormerReceiptKeys(); len(got) != 1 || !bytes.Equal(got[0], m.GetReceiptKey()) {
		t.Errorf("former receipt keys %x; want the one before", got)
	}
	back := testRotation(m, 1)
	back.CosignerVkey, back.AuthorityVkey = m.GetCosignerVkey(), m.GetAuthorityVkey()
	if r := l.apply(cmd(started, back))[0]; !errors.Is(r.Err(), ErrKeyTaken) {
		t.Errorf("the keys before, again = %+v; want ErrKeyTaken", r)
	}
}

// What was signed before stays good, what comes late is signed anew, and an old key signs nothing that is registered after it.
func TestReplacedAuthorityKey(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("before", 1, 1)))...)
	m := must(l.s.Member(shangcheng))(t)
	old, late := m.GetAuthorityVkey(), statementFor(t, l.s, 0, shangcheng)
	l.does(testRotation(m, 1))
	fresh := must(l.s.Member(shangcheng))(t).GetAuthorityVkey()
	if r := l.apply(cmd(started, &registrypb.SignStatement{Authority: shangcheng, Vkey: old, Signatures: []*registrypb.StatementSignature{late}}))[0]; !errors.Is(r.Err(), ErrUnknownKey) {
		t.Errorf("a late statement by the old key = %+v; want ErrUnknownKey", r)
	}
	decided := func(vkey string) *registrypb.RegisterSubmission {
		return change(testSubmission("after", 1, 1), func(c *registrypb.RegisterSubmission) { c.Vkey = vkey })
	}
	if r := l.apply(cmd(started, decided(old)))[0]; !errors.Is(r.Err(), ErrUnknownKey) {
		t.Errorf("a decision by the old key = %+v; want ErrUnknownKey", r)
	}
	if err := l.s.Admit(cmd(started, decided(old))); !errors.Is(err, ErrUnknownKey) {
		t.Errorf("Admit of a decision by the old key = %v; want ErrUnknownKey", err)
	}
	after := l.apply(cmd(started, decided(fresh)))[0]
	if after.Err() != nil {
		t.Fatal(after.Err())
	}
	policy := must(l.s.Policy())(t)
	for position, want := range map[uint64]string{0: old + " " + fresh, after.Records[0].Seq: fresh} {
		var keys []string
		for _, k := range policy.AuthorityKeys(shangcheng, position) {
			keys = append(keys, k.VKey)
		}
		if got := strings.Join(keys, " "); got != want {
			t.Errorf("keys for position %d: %s; want %s", position, got, want)
		}
	}
	l.revoke(shangcheng, 2, false)
	if r := l.apply(cmd(started, testEnrolment(shangcheng, 2)))[0]; !errors.Is(r.Err(), ErrKeyTaken) {
		t.Errorf("an enrolment with the replaced keys = %+v; want ErrKeyTaken", r)
	}
}

func TestRotateLogKeyRefusals(t *testing.T) {
	l := voters(t)
	for _, tt := range []struct {
		name string
		f    func(*registrypb.RotateLogKey)
		want error
	}{
		{"a voter gets none", func(c *registrypb.RotateLogKey) { c.Copies = c.Copies[1:] }, ErrNotMember},
		{"nobody has it", func(c *registrypb.RotateLogKey) { c.Signature = nil }, ErrSignature},
		{"a key of another log", func(c *registrypb.RotateLogKey) { c.Vkey = testVKey("other", logKey(1)) }, ErrMalformed},
		{"an authority's key", func(c *registrypb.RotateLogKey) { c.Vkey = testVKey(testOrigin, testKey("authority", wenzhou)) }, ErrKeyTaken},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if r := l.apply(cmd(started, change(testLogKey(t, l.s, 1), tt.f)))[0]; !errors.Is(r.Err(), tt.want) {
				t.Errorf("Apply = %+v; want %v", r, tt.want)
			}
		})
	}
	l.does(testLogKey(t, l.s, 1))
	l.revoke(wenzhou, 2, false)
	l.does(testLogKey(t, l.s, 2))
	for _, m := range must(l.s.AllMembers())(t) {
		want := ""
		if Active(m) && m.GetVoter() {
			want = "sealed " + MemberID(m)
		}
		if got := string(m.GetSealedLogKey()); got != want {
			t.Errorf("%s has the log's key %q; want %q", MemberID(m), got, want)
		}
	}
	founder := must(l.s.Member(hangzhou))(t)
	if r := l.apply(cmd(started, testHeld(founder, testVKey(testOrigin, logKey(1)))))[0]; !errors.Is(r.Err(), ErrUnknownKey) {
		t.Errorf("a key that another one has replaced = %+v; want ErrUnknownKey", r)
	}
	made := testHeld(founder, testVKey(testOrigin, logKey(2)))
	made.Signature = sayAs("330200", HeldKeyStatement(testOrigin, MemberID(founder), made.Vkey))
	if r := l.apply(cmd(started, made))[0]; !errors.Is(r.Err(), ErrSignature) {
		t.Errorf("a confirmation that another voter made up = %+v; want ErrSignature", r)
	}
}

// A batch sees the members that it has changed itself.
func TestKeysOfTheSameBatch(t *testing.T) {
	commands := append(testNetwork(), cmd(started, &registrypb.NoteKeys{}), cmd(started, testInvitation("330106", 1, false)),
		cmd(started, testEnrolment("330106", 1)), cmd(started, &registrypb.NoteKeys{}))
	one, all := newLog(t, commands...), newLog(t)
	data := must(EncodeEntry(commands...))(t)
	all.s.Apply([]LogEntry{{Index: 1, Data: data}})
	if a, b := must(one.s.Root(one.s.Size()))(t), must(all.s.Root(all.s.Size()))(t); a != b || one.s.Size() != 2 {
		t.Errorf("logs of %d and %d leaves, roots %x and %x; want one log", one.s.Size(), all.s.Size(), a, b)
	}
}

// A state may hold one authority key under two names. A policy takes no public key twice.
func TestPolicyNamesAPublicKeyOnce(t *testing.T) {
	before, again := testMember(hangzhou, true, 1), testMember(hangzhou, true, 2)
	again.AuthorityVkey = testVKey("another", testKey("authority", hangzhou))
	k := keyring{net: &registrypb.Network{Origin: testOrigin}, members: []*registrypb.Member{before, again}}
	if got := k.unknown(7); len(got) != 1 || got[0].GetVkey() != before.GetAuthorityVkey() || got[0].GetFrom() != 0 {
		t.Errorf("authority keys %v; want the key once", got)
	}
}
