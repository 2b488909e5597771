package registry

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// SuccessionStatement is what a CA signs to name the one that takes its place:
//
//	dengbei/ca-succession/v1
//	network <name of the log>
//	certificate <SHA-256 of the new CA's certificate, hex>
func SuccessionStatement(origin string, certificate []byte) []byte {
	sum := sha256.Sum256(certificate)
	return appendLine(appendLine([]byte("dengbei/ca-succession/v1\n"), "network", origin), "certificate", hex.EncodeToString(sum[:]))
}

// CredentialStatement is the member statement, with the order "credential", by which a centre's own authority gives it another key:
//
//	generation <number>
//	key <SHA-256, hex>
//	done <true or false>
func CredentialStatement(origin string, c *registrypb.RotateCredential) []byte {
	b := memberStatement(origin, ServerID(c.GetCode(), c.GetSerial()), "credential")
	b = appendLine(b, "generation", strconv.FormatUint(c.GetGeneration(), 10))
	return appendLine(appendLine(b, "key", hex.EncodeToString(c.GetCredentialSha256())), "done", strconv.FormatBool(c.GetDone()))
}

// CAs returns the certificates of a network's CA and of those before it, the newest first.
func CAs(n *registrypb.Network) [][]byte {
	return append([][]byte{n.GetCaCertificate()}, n.GetFormerCaCertificates()...)
}

// HasCredential reports whether a member goes by the key with this SHA-256. While it gets another, it has two.
func HasCredential(m *registrypb.Member, key [sha256.Size]byte) bool {
	return bytes.Equal(m.GetCredentialSha256(), key[:]) || bytes.Equal(m.GetNextCredentialSha256(), key[:])
}

// admitCA refuses a CA that could sign nothing: nobody could ever join again.
func admitCA(c *registrypb.RotateCA) error {
	ca, err := x509.ParseCertificate(c.GetCertificate())
	if err != nil {
		return fmt.Errorf("certificate of the next CA: %w: %w", ErrMalformed, err)
	}
	if _, ok := ca.PublicKey.(*ecdsa.PublicKey); !ok {
		return fmt.Errorf("the next CA has a key of type %T, want ECDSA: %w", ca.PublicKey, ErrMalformed)
	}
	return nil
}

func (t *tx) rotateCA(c *registrypb.RotateCA) Result {
	switch {
	case slices.ContainsFunc(CAs(t.net), func(ca []byte) bool { return bytes.Equal(ca, c.GetCertificate()) }):
		return Result{Existing: true}
	case !t.signedByCA(SuccessionStatement(t.net.GetOrigin(), c.GetCertificate()), c.GetSignature()):
		return refuse(RejectSignature, "the next CA")
	}
	t.changeNetwork(func(n *registrypb.Network) { n.FormerCaCertificates, n.CaCertificate = CAs(n), c.GetCertificate() })
	return Result{}
}

func (t *tx) rotateCredential(c *registrypb.RotateCredential) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	key, announced := c.GetCredentialSha256(), bytes.Equal(c.GetCredentialSha256(), m.GetNextCredentialSha256())
	switch {
	case c.GetGeneration() == m.GetCredentialGeneration() && bytes.Equal(key, m.GetCredentialSha256()):
		return Result{Existing: true, Member: MemberID(m)}
	case len(key) != sha256.Size || c.GetGeneration() != m.GetCredentialGeneration()+1 || c.GetDone() && !announced:
		return refuse(RejectMalformed, "key %d of the credential of %s, which has key %d", c.GetGeneration(), MemberID(m), m.GetCredentialGeneration())
	case tlog.VerifyStatement(m.GetAuthorityVkey(), CredentialStatement(t.net.GetOrigin(), c), c.GetSignature()) != nil:
		return refuse(RejectSignature, "credential of %s", MemberID(m))
	}
	return t.changeMember(m, func(m *registrypb.Member) {
		m.NextCredentialSha256 = key
		if c.GetDone() {
			m.CredentialSha256, m.CredentialGeneration, m.NextCredentialSha256 = key, c.GetGeneration(), nil
		}
	})
}

// rotateGossipKey checks no signature: it makes members ask the centre with the CA, and no more.
func (t *tx) rotateGossipKey(c *registrypb.RotateGossipKey) Result {
	switch now := t.net.GetGossipGeneration(); {
	case c.GetGeneration() <= now:
		return Result{Existing: true}
	case c.GetGeneration() != now+1:
		return refuse(RejectMalformed, "gossip key %d behind %d", c.GetGeneration(), now)
	}
	t.changeNetwork(func(n *registrypb.Network) { n.GossipGeneration = c.GetGeneration() })
	return Result{}
}
