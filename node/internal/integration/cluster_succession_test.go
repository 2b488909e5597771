package integration

import (
	"crypto/x509"
	"errors"
	"fmt"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// A CA takes over only by the name of its copy, and that copy is enough to bring it back.
func TestCopyOfTheCAOutlivesARotation(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	rotate := func(fingerprint string, want error) string {
		t.Helper()
		r, err := c.NetworkServer().RotateCA(c.Caller(t, "operator", identity.Operator), &nodepb.RotateCARequest{Fingerprint: fingerprint})
		if !errors.Is(err, want) {
			t.Fatalf("RotateCA(%q) = %v; want %v", fingerprint, err, want)
		}
		return r.GetFingerprint()
	}
	stolen := c.HeldCA(t)
	abandoned, next := rotate("", nil), rotate("", nil)
	rotate(abandoned, rpc.ErrInvalid)
	safe := config.Config{DataDir: t.TempDir()}
	if _, err := cluster.BringCA(safe, c.Config.Path("ca"), "test", stolen.Cert.Raw); err != nil {
		t.Fatal(err)
	}
	rotate(next, nil)
	for name, known := range map[string]*x509.Certificate{"the old CA": stolen.Cert, "the new one": c.Trust.CA()} {
		other := config.Config{DataDir: t.TempDir()}
		_, unbrought := cluster.BringCA(other, safe.Path("ca"), "test", known.Raw)
		local, err := cluster.OpenLocalCA(other, c.FSM.State)
		if err := errors.Join(unbrought, err); err != nil {
			t.Fatal(err)
		}
		if ca, err := local.Current(); err != nil || fmt.Sprintf("%x", ca.Fingerprint()) != next {
			t.Errorf("a voter with a credential of %s has not the new one: %v", name, err)
		}
	}

	// Whoever has the old one passes for no centre: not for this one, nor for one that is still to come.
	for _, serial := range []uint64{1, 99} {
		s := c.Cred.Load().Subject
		s.Serial, s.Generation = serial, 5
		csr, err := cluster.RequestFor(safe, "thief")
		der, unsigned := stolen.Issue(csr, s)
		leaf, unread := x509.ParseCertificate(der)
		if err := errors.Join(err, unsigned, unread); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Trust.Verify(leaf, x509.ExtKeyUsageClientAuth); !errors.Is(err, identity.ErrUntrusted) {
			t.Errorf("%s by the old CA: %v", s, err)
		}
	}
}
