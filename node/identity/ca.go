package identity

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"time"
)

const (
	// CALifetime is how long a network's CA is valid: longer than any machine that trusts it.
	CALifetime = 30 * 365 * 24 * time.Hour

	// CredentialLifetime is how long an issued credential is valid. It is renewed on the way, so a centre that was away for a
	// year still comes back by itself.
	CredentialLifetime = 3 * 365 * 24 * time.Hour

	// clockSkew is how far a certificate is dated back: machines that disagree by less still trust it at once.
	clockSkew = 24 * time.Hour

	// maxChain is how many CAs a credential shows. Whoever has missed more successions than that needs a new credential.
	maxChain = 8
)

const caName = "ca" // of its key and certificate

// CA is the private certificate authority of one network. It is safe for concurrent use.
type CA struct {
	Cert  *x509.Certificate   // ECDSA P-256: what every TLS 1.3 stack can verify
	Chain []*x509.Certificate // Cert and those before it, each certified by the next; the network's first one by itself

	network string
	key     crypto.Signer
}

// CreateCA makes the CA of a new network. Nothing is written: see [CA.Save].
func CreateCA(network string) (*CA, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create CA of %q: %w", network, err)
	}
	return certify(network, key, nil)
}

// LoadOrCreateCA returns the CA in dir, or makes that of a new network there. It may be cut off and repeated.
func LoadOrCreateCA(dir, network string) (*CA, error) {
	ca, err := LoadCA(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return ca, err
	}
	key, err := LoadOrCreateKey(dir, caName)
	if err != nil {
		return nil, err
	}
	if ca, err = certify(network, key, nil); err != nil {
		return nil, err
	}
	return ca, ca.Save(dir)
}

// certify makes a key that of a network's CA: of the first, or of that which follows another.
func certify(network string, key crypto.Signer, before *CA) (*CA, error) {
	if !validName(network, maxNetworkLen, false) {
		return nil, fmt.Errorf("create CA of %q: %w: want 1 to %d of a-z, 0-9, '.', '-'", network, ErrSubject, maxNetworkLen)
	}
	now := time.Now().UTC()
	tmpl := &x509.Certificate{
		SerialNumber:          randomSerial(),
		Subject:               pkix.Name{CommonName: network, Organization: []string{"dengbei"}},
		NotBefore:             now.Add(-clockSkew),
		NotAfter:              now.Add(CALifetime),
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
	if before == nil {
		before = &CA{Cert: tmpl, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, before.Cert, key.Public(), before.key)
	if err != nil {
		return nil, fmt.Errorf("create CA of %q: %w", network, err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("create CA of %q: %w", network, err)
	}
	chain := append([]*x509.Certificate{cert}, before.Chain[:min(len(before.Chain), maxChain-1)]...)
	return &CA{Cert: cert, Chain: chain, network: network, key: key}, nil
}

// randomSerial returns 127 random bits, so that serials need no counter that a restored backup could turn back.
func randomSerial() *big.Int {
	var b [16]byte
	_, _ = rand.Read(b[:]) // crypto/rand never fails: it ends the process instead
	b[0] &= 0x7f
	b[15] |= 1 // never zero
	return new(big.Int).SetBytes(b[:])
}

// Save writes ca.key (mode 0600) and ca.crt into dir, the certificate last. It may be repeated. Another CA that is already there is never
// replaced: the error matches [io/fs.ErrExist].
func (ca *CA) Save(dir string) error { return ca.save(dir, caName) }

func (ca *CA) save(dir, name string) error {
	there, err := createKey(keyPath(dir, name), ca.key)
	if err != nil {
		return fmt.Errorf("save CA: %w", err)
	}
	if public, ok := there.Public().(*ecdsa.PublicKey); !ok || !public.Equal(ca.key.Public()) {
		return fmt.Errorf("save CA: %s holds the key of another one: %w", keyPath(dir, name), fs.ErrExist)
	}
	if err := WriteChain(certPath(dir, name), ca.Chain...); err != nil {
		return fmt.Errorf("save CA: %w", err)
	}
	return nil
}

// LoadCA reads what [CA.Save] wrote.
func LoadCA(dir string) (*CA, error) { return loadCA(dir, caName) }

func loadCA(dir, name string) (*CA, error) {
	key, err := loadKey(keyPath(dir, name))
	if err != nil {
		return nil, fmt.Errorf("load CA: %w", err)
	}
	chain, err := readChain(certPath(dir, name))
	if err != nil {
		return nil, fmt.Errorf("load CA: %w", err)
	}
	if pub, ok := chain[0].PublicKey.(*ecdsa.PublicKey); !ok || !pub.Equal(key.Public()) || !chain[0].IsCA {
		return nil, fmt.Errorf("load CA: key and certificate in %s do not belong together", dir)
	}
	return &CA{Cert: chain[0], Chain: chain, network: chain[0].Subject.CommonName, key: key}, nil
}

// LoadCACert reads the first certificate in a PEM file, the public half of a CA.
func LoadCACert(path string) (*x509.Certificate, error) {
	chain, err := readChain(path)
	if err != nil {
		return nil, err
	}
	if !chain[0].IsCA {
		return nil, fmt.Errorf("read %s: %w: not a CA certificate", path, ErrUntrusted)
	}
	return chain[0], nil
}

// DER returns ca's chain as it travels: one certificate behind the other.
func (ca *CA) DER() (der []byte) {
	for _, c := range ca.Chain {
		der = append(der, c.Raw...)
	}
	return der
}

// Sign returns ca's signature over a statement: ECDSA with SHA-256 in ASN.1, as its certificate verifies it.
func (ca *CA) Sign(statement []byte) ([]byte, error) {
	sum := sha256.Sum256(statement)
	signature, err := ca.key.Sign(rand.Reader, sum[:], crypto.SHA256)
	if err != nil {
		return nil, fmt.Errorf("sign as the CA: %w", err)
	}
	return signature, nil
}

// KeySHA256 is how the registry knows a credential, whatever certificate is renewed for it: the SHA-256 of its public key in
// SubjectPublicKeyInfo form.
func KeySHA256(public crypto.PublicKey) ([sha256.Size]byte, error) {
	spki, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		return [sha256.Size]byte{}, fmt.Errorf("public key: %w", err)
	}
	return sha256.Sum256(spki), nil
}

// RequestKeySHA256 is [KeySHA256] of the key that a certificate request is for.
func RequestKeySHA256(csrDER []byte) ([sha256.Size]byte, error) {
	csr, err := x509.ParseCertificateRequest(csrDER)
	if err != nil {
		return [sha256.Size]byte{}, fmt.Errorf("%w: %w", ErrRequest, err)
	}
	return KeySHA256(csr.PublicKey)
}

// Network returns the name of the network that ca serves.
func (ca *CA) Network() string { return ca.network }

// Fingerprint returns the SHA-256 of ca's certificate, by which an enrolling node knows it.
func (ca *CA) Fingerprint() [sha256.Size]byte { return Fingerprint(ca.Cert) }

// Fingerprint returns the SHA-256 of c as it travels (DER).
func Fingerprint(c *x509.Certificate) [sha256.Size]byte { return sha256.Sum256(c.Raw) }

// Issue signs the public key in csrDER for s and returns the certificate in DER. Names and extensions that the request asks for
// are ignored: s is the authority's decision. It returns an error matching [ErrRequest] if the request is not signed by its own
// key, or the key is neither ECDSA P-256 nor Ed25519, and [ErrSubject] if s is malformed or of another network.
func (ca *CA) Issue(csrDER []byte, s Subject) ([]byte, error) {
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("issue credential: %w", err)
	}
	if s.Network != ca.network {
		return nil, fmt.Errorf("issue credential for %s: %w: network %q is not this CA's %q", s, ErrSubject, s.Network, ca.network)
	}
	csr, err := x509.ParseCertificateRequest(csrDER)
	if err != nil {
		return nil, fmt.Errorf("issue credential for %s: %w: %w", s, ErrRequest, err)
	}
	if err := csr.CheckSignature(); err != nil {
		return nil, fmt.Errorf("issue credential for %s: %w: %w", s, ErrRequest, err)
	}
	switch pub := csr.PublicKey.(type) {
	case ed25519.PublicKey:
	case *ecdsa.PublicKey:
		if pub.Curve != elliptic.P256() {
			return nil, fmt.Errorf("issue credential for %s: %w: want ECDSA P-256 or Ed25519", s, ErrRequest)
		}
	default:
		return nil, fmt.Errorf("issue credential for %s: %w: want ECDSA P-256 or Ed25519", s, ErrRequest)
	}
	now := time.Now().UTC()
	notAfter := now.Add(CredentialLifetime)
	if notAfter.After(ca.Cert.NotAfter) {
		notAfter = ca.Cert.NotAfter
	}
	tmpl := &x509.Certificate{
		SerialNumber:          randomSerial(),
		Subject:               pkix.Name{CommonName: s.ServerID(), Organization: []string{s.Network}, OrganizationalUnit: s.generation(), SerialNumber: s.mandate()},
		NotBefore:             now.Add(-clockSkew),
		NotAfter:              notAfter,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
		URIs:                  s.uris(),
	}
	if s.Account != "" {
		tmpl.ExtKeyUsage = tmpl.ExtKeyUsage[:1] // a person's credential never serves
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, ca.Cert, csr.PublicKey, ca.key)
	if err != nil {
		return nil, fmt.Errorf("issue credential for %s: %w", s, err)
	}
	return der, nil
}
