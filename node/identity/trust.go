package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Trust is what a node believes: the CA of its network, the successors that this has certified, and nothing else. It is safe for concurrent
// use.
type Trust struct {
	network string

	// Vet, if set before first use, has the last word about a credential. superseded says that a former CA issued it, which proves nothing by
	// itself: that may have been replaced because it was stolen. Without Vet no such credential is trusted.
	Vet func(p Peer, superseded bool) error

	mu     sync.RWMutex // guards the rest; held for a copy only
	ca     *x509.Certificate
	former []*x509.Certificate
}

// NewTrust returns the trust in one network's CA.
func NewTrust(network string, ca *x509.Certificate) *Trust { return &Trust{network: network, ca: ca} }

// Network returns the name of the trusted network.
func (t *Trust) Network() string { return t.network }

// Follow goes on to the network's present CA, and to those before it. It never goes back to one that was replaced, as a replica would tell it
// to that reads the log from its beginning.
func (t *Trust) Follow(ca *x509.Certificate, former []*x509.Certificate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ca.Equal(ca) || slices.ContainsFunc(former, t.ca.Equal) {
		t.ca, t.former = ca, former
	}
}

// CA returns the present CA, as far as t knows.
func (t *Trust) CA() *x509.Certificate {
	ca, _ := t.cas()
	return ca
}

func (t *Trust) cas() (ca *x509.Certificate, former []*x509.Certificate) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.ca, t.former
}

func poolOf(cas ...*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca)
	}
	return pool
}

// Verify returns who leaf stands for, if a CA of the network issued it and it is in date for usage. shown are the certificates that came with
// it: its CA and those before, the newest first. Otherwise the error matches [ErrUntrusted] or [ErrSubject]. Whether the enrolment still stands
// is for the caller: the registry knows.
func (t *Trust) Verify(leaf *x509.Certificate, usage x509.ExtKeyUsage, shown ...*x509.Certificate) (Subject, error) {
	if leaf.IsCA {
		return Subject{}, fmt.Errorf("verify certificate: %w: a CA is not a peer", ErrUntrusted)
	}
	ca, former := t.cas()
	if i := slices.IndexFunc(shown, ca.Equal); i > 0 && i < maxChain && succeed(shown[:i+1]) {
		ca = shown[0]
	}
	issued := func(by ...*x509.Certificate) error { // by the CA itself or not at all
		options := x509.VerifyOptions{Roots: poolOf(by...), KeyUsages: []x509.ExtKeyUsage{usage}}
		_, err := leaf.Verify(options)
		if err != nil && time.Now().Before(leaf.NotBefore) { // the date is the reason only if nothing else is wrong
			options.CurrentTime = leaf.NotBefore
			if _, other := leaf.Verify(options); other != nil {
				return errors.New(other.Error()) // it must not match as an error of date
			}
		}
		return err
	}
	err := issued(ca)
	superseded := err != nil && t.Vet != nil && issued(former...) == nil
	if err != nil && !superseded {
		return Subject{}, fmt.Errorf("verify certificate of %q: %w: %w", leaf.Subject.CommonName, ErrUntrusted, err)
	}
	s, err := SubjectOf(leaf)
	if err != nil {
		return Subject{}, fmt.Errorf("verify certificate: %w", err)
	}
	if s.Network != t.network {
		return Subject{}, fmt.Errorf("verify certificate of %s: %w: it is of network %q, this is %q", s, ErrUntrusted, s.Network, t.network)
	}
	if t.Vet != nil {
		if err := t.Vet(Peer{Subject: s, Verified: true, Key: sha256.Sum256(leaf.RawSubjectPublicKeyInfo)}, superseded); err != nil {
			return Subject{}, fmt.Errorf("verify certificate of %s: %w: %w", s, ErrUntrusted, err)
		}
	}
	return s, nil
}

// succeed reports whether each CA was certified by the one behind it.
func succeed(cas []*x509.Certificate) bool {
	for i := len(cas) - 2; i >= 0; i-- { // from the trusted end: no signature is checked with a key that a stranger has chosen
		if !cas[i].IsCA || cas[i].CheckSignatureFrom(cas[i+1]) != nil {
			return false
		}
	}
	return true
}
