package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// errRecoveredCA is returned for everything but its own replacement by a CA that came from escrow. Whoever combined the shares has had the key.
var errRecoveredCA = message.New("ca.recovered").Wrap(rpc.ErrState)

// recoveredPath is a file in a CA's directory with the fingerprint of the CA that came from escrow.
func recoveredPath(dir string) string { return filepath.Join(dir, "recovered") }

func fingerprint(c *x509.Certificate) string { return fmt.Sprintf("%x", identity.Fingerprint(c)) }

// isRecovered reports whether the CA in dir came from escrow. A mark that cannot be read counts; one that names a predecessor does not.
func isRecovered(dir string, ca *identity.CA) bool {
	mark, err := os.ReadFile(recoveredPath(dir))
	return !errors.Is(err, fs.ErrNotExist) && !slices.ContainsFunc(ca.Chain[1:], func(c *x509.Certificate) bool { return fingerprint(c) == string(mark) })
}

// Split describes the shares of a secret.
type Split struct {
	Secret            identity.Secret
	Threshold, Shares uint32
	Holders           []string // names, by share; may be nil
}

// PutEscrow registers a bundle.
func (s *Service) PutEscrow(ctx context.Context, bundle []byte, x Split) error {
	put := &registrypb.PutEscrow{Code: s.cfg.Centre, Bundle: bundle, Threshold: x.Threshold, Shares: x.Shares, Split: x.Secret.SplitID(), Holders: x.Holders}
	c := &registrypb.Command{Kind: &registrypb.Command_PutEscrow{PutEscrow: put}}
	_, err := s.ledger.ProposeOne(ctx, c)
	return err
}

// EscrowCA encrypts the network's CA, which must be here, under a secret and registers the bundle.
func (s *Service) EscrowCA(ctx context.Context, x Split) error {
	ca, err := s.CA(ctx)
	if err != nil {
		return err
	}
	return s.escrow(ctx, ca, x)
}

func (s *Service) escrow(ctx context.Context, ca *identity.CA, x Split) error {
	sealed, err := escrow.SealCA(x.Secret, ca)
	if err != nil {
		return err
	}
	return s.PutEscrow(ctx, registry.CAEscrow{Fingerprint: fingerprint(ca.Cert), Sealed: sealed}.Bundle(), x)
}

// EscrowSuccessor is [Service.EscrowCA] for a new successor of the CA. It returns the fingerprint with which that takes over.
func (s *Service) EscrowSuccessor(ctx context.Context, x Split) (string, error) {
	if _, err := s.Rotate(ctx, ""); err != nil {
		return "", err
	}
	next, err := identity.LoadNextCA(datadir.CA.Path(s.cfg))
	if err != nil {
		return "", err
	}
	return fingerprint(next.Cert), s.escrow(ctx, next, x)
}

// HoldsCA reports whether the network's CA is on this machine.
func (s *Service) HoldsCA() bool { return s.ca.Present() && s.CAHolder() == s.serverID }

// HoldsRecoveredCA reports whether that CA came from escrow, and has to be replaced.
func (s *Service) HoldsRecoveredCA(ctx context.Context) bool {
	return s.HoldsCA() && errors.Is(s.CheckCA(ctx), errRecoveredCA)
}

// CAFingerprint returns that of the network's present CA.
func (s *Service) CAFingerprint() string {
	network, _ := s.ledger.State().Network() // before there is one, nothing matches
	return fmt.Sprintf("%x", sha256.Sum256(network.GetCaCertificate()))
}

// MayTakeCA refuses at a centre that is no voter, or has no quorum.
func (s *Service) MayTakeCA() error {
	if _, err := voterCredential(s.cfg); err != nil {
		return err
	}
	if !s.HasQuorum() {
		return message.New("ca.take_needs_quorum").Wrap(rpc.ErrState)
	}
	return nil
}

// TakeOver is [RecoverCA] on a running node. It can be repeated, and after a crash the next start completes it.
func (s *Service) TakeOver(ctx context.Context, secret identity.Secret) error {
	if _, err := s.ca.Current(); errors.Is(err, rpc.ErrElsewhere) { // a replaced CA, from when this centre was the holder
		if err := os.Rename(datadir.CA.Path(s.cfg), s.cfg.Path(fmt.Sprint("ca.replaced-", time.Now().Unix()))); err != nil {
			return err
		}
		s.ca.set(nil)
	}
	if err := RecoverCA(s.cfg, s.ledger.State(), secret); err != nil {
		return err
	}
	ca, err := identity.LoadCA(datadir.CA.Path(s.cfg))
	if err != nil {
		return err
	}
	s.ca.set(ca)
	return s.becomeHolder(ctx, time.Now())
}

// RecoverCA is [TakeCA] with the CA's bundle in the registry, and the secret that its shares give.
func RecoverCA(cfg config.Config, state *registry.State, secret identity.Secret) error {
	if _, err := voterCredential(cfg); err != nil {
		return err
	}
	if err := OpenCAInto(datadir.CA.Path(cfg), state, secret); err != nil {
		return err
	}
	return datadir.WriteFile(TakingPath(cfg), nil)
}

// OpenCAInto saves the present CA from its bundle to a directory, marked as one that must be replaced.
func OpenCAInto(dir string, state *registry.State, secret identity.Secret) error {
	network, err := state.Network()
	if err != nil {
		return err
	}
	bundles, err := state.CAEscrows()
	if err != nil {
		return err
	}
	for _, b := range bundles {
		ca, err := escrow.OpenCA(secret, b.Sealed)
		if err != nil {
			continue
		}
		if !bytes.Equal(ca.Cert.Raw, network.GetCaCertificate()) {
			return fmt.Errorf("the shares are of a CA that was replaced since: use those of a later split, or the copy of the present CA: %w", rpc.ErrInvalid)
		}
		if err := datadir.WriteFile(recoveredPath(dir), []byte(fingerprint(ca.Cert))); err != nil { // before the key
			return err
		}
		return ca.Save(dir)
	}
	return fmt.Errorf("the shares open none of the %d bundles of the CA in this centre's registry; they must come from `dengbei escrow split --ca`: %w",
		len(bundles), rpc.ErrInvalid)
}

// newCA is how long after its certificate begins a CA may be without an escrow. The certificate is dated back by a day.
const newCA = 48 * time.Hour

// CAAlarms says what the CA's holder has to do about its escrow.
func (s *Service) CAAlarms() ([]error, error) {
	if !s.HoldsCA() {
		return nil, nil
	}
	ca, err := s.ca.Current()
	if err != nil {
		return nil, err
	}
	if isRecovered(datadir.CA.Path(s.cfg), ca) {
		return []error{errRecoveredCA}, nil
	}
	bundles, err := s.ledger.State().CAEscrows()
	switch {
	case err != nil, slices.ContainsFunc(bundles, func(b registry.CAEscrow) bool { return b.Fingerprint == fingerprint(ca.Cert) }):
	case len(bundles) > 0:
		return []error{message.New("ca.shares_outdated")}, nil
	case time.Since(ca.Cert.NotBefore) > newCA:
		return []error{message.New("ca.not_escrowed")}, nil
	}
	return nil, err
}
