package oversight

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"net"
	"testing"
	"testing/synctest"

	"dengbei/node/identity"
)

func TestAClockThatIsBehindMakesNoStrangers(t *testing.T) {
	own, foreign := newCredential(t), newCredential(t)
	for _, tt := range []struct {
		name   string
		shown  *identity.Credential
		reason string
		alarms int
	}{
		{"a member", own, "NOT_YET_VALID", 0},
		{"a stranger with such a date", foreign, "UNTRUSTED", 1},
	} {
		var refusal error
		synctest.Test(t, func(*testing.T) { // whose clock shows the year 2000
			_, refusal = identity.NewTrust("test", own.CA).Verify(tt.shown.Leaf, x509.ExtKeyUsageClientAuth)
		})

		o := newOverseer(t)
		synctest.Test(t, func(*testing.T) {
			for range 25 {
				o.Credential(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}, refusal)
			}
		})
		if reason := o.entries()[0].Reason; len(o.alarms) != tt.alarms || reason != tt.reason {
			t.Errorf("%s: alarms %q, logged as %s; want %d and %s", tt.name, o.alarms, reason, tt.alarms, tt.reason)
		}
	}
}

// newCredential returns one of a centre, from a CA of its own.
func newCredential(t *testing.T) *identity.Credential {
	t.Helper()
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := identity.CreateCA("test")
	do(err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	do(err)
	request, err := identity.CSR(key)
	do(err)
	der, err := ca.Issue(request, identity.Subject{Network: "test", Code: "330100", Serial: 2, Roles: []identity.Role{identity.Centre}})
	do(err)
	c, err := identity.NewCredential(key, der, ca.Cert)
	do(err)
	return c
}
