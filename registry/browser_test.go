package registry

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"

	"dengbei/registry/registrypb"
)

func testBrowserKey(name string) *ecdsa.PrivateKey {
	k, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), digestOf("browser", name))
	if err != nil {
		panic(err)
	}
	return k
}

func testBrowserCode(unit, name string, first bool) *registrypb.ChangeBrowsers {
	return &registrypb.ChangeBrowsers{Registrant: unit, Authority: unit[:6],
		Code: &registrypb.BrowserCode{Sha256: digestOf("code", name), UntilMillis: started + day, First: first}}
}

func testBrowser(unit, name string) *registrypb.ChangeBrowsers {
	public, _ := testBrowserKey(name).PublicKey.Bytes() // the key is valid
	return &registrypb.ChangeBrowsers{Registrant: unit, Authority: unit[:6], Enrol: &registrypb.Browser{Id: digestOf("code", name), PublicKey: public}}
}

func browserSignature(t *testing.T, name string, statement []byte) []byte {
	sum := sha256.Sum256(statement)
	r, s, err := ecdsa.Sign(rand.Reader, testBrowserKey(name), sum[:])
	if err != nil {
		t.Fatal(err)
	}
	return append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
}

func TestBrowserKeyIsAdditionalAndRevokedAlone(t *testing.T) {
	const unit = shangcheng + "/rsj"
	l := newLog(t, testNetwork()...)
	for _, name := range []string{"a", "b"} {
		l.does(testBrowserCode(unit, name, false))
		l.does(testBrowser(unit, name))
	}
	want := func(when string, accepted map[string]bool) {
		t.Helper()
		for _, name := range []string{"own", "a", "b", "stranger"} {
			c := testSubmission("s", 1, 1)
			if name != "own" {
				c.RegistrantSignature = browserSignature(t, name, SubmissionStatement(c.GetSubmission()))
			}
			if err := l.s.Admit(cmd(started, c)); accepted[name] && err != nil || !accepted[name] && !errors.Is(err, ErrSignature) {
				t.Errorf("%s: Admit of a submission signed by %s = %v; want it accepted: %t", when, name, err, accepted[name])
			}
		}
	}
	want("enrolled", map[string]bool{"own": true, "a": true, "b": true})
	l.does(change(testRegistrant(unit), func(r *registrypb.Registrant) { r.Fonds = "J999" }))
	l.does(&registrypb.ChangeBrowsers{Registrant: unit, Authority: shangcheng, Revoke: digestOf("code", "a")})
	want("one revoked", map[string]bool{"own": true, "b": true})
	replaced := change(testRegistrant(unit), func(r *registrypb.Registrant) { r.PublicKey = publicKey(testKey("registrant", "next")) })
	l.done(&registrypb.Command{AtMillis: started, Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: replaced, Replace: true}}})
	want("the unit's key replaced", nil)
}

func TestBrowserEnrolment(t *testing.T) {
	const keyed, bare = shangcheng + "/rsj", shangcheng + "/mzj"
	type steps = []*registrypb.ChangeBrowsers
	revoke := &registrypb.ChangeBrowsers{Registrant: keyed, Authority: shangcheng, Revoke: digestOf("code", "a")}
	enrolled := steps{testBrowserCode(keyed, "a", false), testBrowser(keyed, "a")}
	otherKey := change(testBrowser(keyed, "b"), func(c *registrypb.ChangeBrowsers) { c.Enrol.Id = digestOf("code", "a") })
	var full steps
	for i := range maxBrowsers {
		full = append(full, testBrowserCode(keyed, fmt.Sprint(i), false), testBrowser(keyed, fmt.Sprint(i)))
	}
	for _, tt := range []struct {
		name   string
		before steps
		give   *registrypb.ChangeBrowsers
		later  int64
		want   Reject
	}{
		{"a unit without a key", steps{testBrowserCode(bare, "a", true)}, testBrowser(bare, "a"), 0, RejectNone},
		{"one officer's code for a unit with a key", steps{testBrowserCode(keyed, "a", true)}, testBrowser(keyed, "a"), 0, RejectInvitation},
		{"the code of another unit", steps{testBrowserCode(bare, "a", true)}, testBrowser(keyed, "a"), 0, RejectInvitation},
		{"a replaced code", steps{testBrowserCode(keyed, "a", false), testBrowserCode(keyed, "b", false)}, testBrowser(keyed, "a"), 0, RejectInvitation},
		{"an expired code", enrolled[:1], testBrowser(keyed, "a"), day, RejectInvitationExpired},
		{"a lost reply", enrolled, testBrowser(keyed, "a"), 0, RejectNone},
		{"a used code with another key", enrolled, otherKey, 0, RejectInvitationUsed},
		{"a revoked browser again", append(enrolled, revoke), testBrowser(keyed, "a"), 0, RejectInvitation},
		{"a code from before a revocation", append(enrolled, testBrowserCode(keyed, "b", false), revoke), testBrowser(keyed, "b"), 0, RejectInvitation},
		{"one too many", append(full, enrolled[0]), testBrowser(keyed, "a"), 0, RejectMalformed},
		{"another centre", nil, change(testBrowserCode(keyed, "a", false), func(c *registrypb.ChangeBrowsers) { c.Authority = wenzhou }), 0, RejectUnknownRegistrant},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newLog(t, append(testNetwork(), cmd(started, testUnit(bare)))...)
			for _, c := range tt.before {
				l.does(c)
			}
			if got := l.apply(cmd(started+tt.later, tt.give))[0]; got.Reject != tt.want {
				t.Errorf("Apply = %v; want %v", got.Err(), tt.want)
			}
		})
	}
}
