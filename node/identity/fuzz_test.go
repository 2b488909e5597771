package identity

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"testing"
)

// Nothing that a stranger shows in a handshake passes for a credential, or for a request, but what was signed.
func FuzzCertificate(f *testing.F) {
	ca := newCA(f, "zj")
	genuine := issue(f, ca, centre("330102", 3, Voter))
	csr, err := CSR(genuine.Cert.PrivateKey.(crypto.Signer))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(genuine.Leaf.Raw)
	f.Add(csr)
	f.Fuzz(func(t *testing.T, der []byte) {
		if _, err := ca.Issue(der, genuine.Subject); err != nil && !errors.Is(err, ErrRequest) {
			t.Error(err)
		}
		leaf, err := x509.ParseCertificate(der)
		if err != nil {
			return
		}
		if s, err := SubjectOf(leaf); err == nil && s.Validate() != nil {
			t.Errorf("subject %+v", s)
		}
		_, err = NewTrust("zj", ca.Cert).Verify(leaf, x509.ExtKeyUsageClientAuth, leaf, ca.Cert)
		if err == nil && !bytes.Equal(leaf.RawTBSCertificate, genuine.Leaf.RawTBSCertificate) {
			t.Error("it is trusted")
		}
	})
}

func FuzzParseShare(f *testing.F) {
	_, shares, err := Split("zj", "330102", 2, 2)
	if err != nil {
		f.Fatal(err)
	}
	text, err := shares[0].Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, text []byte) {
		s, err := ParseShare(text)
		if err == nil {
			_, err = Combine([]Share{s, shares[1]})
		}
		if err == nil && s != shares[0] {
			t.Errorf("share %+v gives the secret", s)
		}
	})
}
