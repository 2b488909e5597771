package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// LocalCA is the copy of the network's CA on this machine, if there is one. It is safe for concurrent use.
type LocalCA struct {
	dir     string
	state   func() *registry.State
	present atomic.Bool

	mu sync.Mutex // guards ca, held while its successor takes its place
	ca *identity.CA
}

// OpenLocalCA reads the CA in a data directory. It is no error if there is none.
func OpenLocalCA(cfg config.Config, state func() *registry.State) (*LocalCA, error) {
	ca, err := identity.LoadCA(datadir.CA.Path(cfg))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l := &LocalCA{dir: datadir.CA.Path(cfg), state: state}
	l.set(ca)
	return l, nil
}

func (l *LocalCA) set(ca *identity.CA) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ca = ca
	l.present.Store(ca != nil)
}

// Present reports whether this machine had a CA when the node started, or has recovered one since. The network may know another holder.
func (l *LocalCA) Present() bool { return l.present.Load() }

// In is [LocalCA.Current] for a copy of the registry with entries that are not applied yet. The CA's successor may take over in those.
func (l *LocalCA) In(state *registry.State) (*identity.CA, error) {
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	if next, err := identity.LoadNextCA(l.dir); err == nil && bytes.Equal(next.Cert.Raw, network.GetCaCertificate()) {
		return next, nil
	}
	return l.Current()
}

// Current returns the CA that lies on this machine, nil if none does. Once the registry names its successor, that takes its place.
func (l *LocalCA) Current() (*identity.CA, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	network, err := l.state().Network()
	if l.ca == nil || errors.Is(err, registry.ErrNotFound) {
		return l.ca, nil
	}
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(network.GetFormerCaCertificates(), func(der []byte) bool { return bytes.Equal(der, l.ca.Cert.Raw) }) {
		return l.ca, nil
	}
	if there, err := identity.LoadCA(l.dir); err == nil && bytes.Equal(there.Cert.Raw, network.GetCaCertificate()) {
		l.ca = there // a promotion has failed behind its first step
		return there, nil
	}
	next, err := identity.LoadNextCA(l.dir)
	if err != nil || !bytes.Equal(next.Cert.Raw, network.GetCaCertificate()) {
		return nil, errors.Join(fmt.Errorf("the CA in %s was replaced: remove it, and bring a copy of the present one with `dengbei network take-ca`: %w",
			l.dir, rpc.ErrElsewhere), err)
	}
	if err := identity.PromoteCA(l.dir); err != nil {
		return nil, err
	}
	_ = os.Remove(recoveredPath(l.dir)) // one that stays names a predecessor, and does not count
	l.ca = next
	return next, nil
}
