// Package integrity checks the small files of a data directory that a running node does not read again: keys, passwords, credentials
// and accounts. Damage there would otherwise show only at the next start or in a disaster. What the node holds correctly in memory is
// written again; the rest is reported with the file's name and the remedy.
package integrity

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// checkEvery is short enough for an alarm within a minute, also where a fault has to be seen twice.
const checkEvery = 20 * time.Second

// confirmAfter is when a fault that has to be seen twice is looked at again.
const confirmAfter = 3 * time.Second

// Config is what a [Checker] works with.
type Config struct {
	Node         config.Config
	Incidents    *incident.Reporter
	ServerID     string
	Network      *nodepb.EnrolReply // as the node has loaded it
	Keys         *keyring.Keys
	CA           *cluster.LocalCA
	Log          *slog.Logger
	Raft         *consensus.Raft
	Accounts     *account.Store
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
}

// Checker checks the files of one node. It is safe for concurrent use.
type Checker struct {
	c Config

	checking sync.Mutex // held by a check; guards unreadable
	// unreadable holds the errors of the last check for what is replaced in several steps, which a check may see half done.
	unreadable  []string
	unconfirmed atomic.Bool // some of them were seen only once
	faults      atomic.Pointer[[]error]
}

// New returns a checker that has found nothing yet.
func New(c Config) *Checker { return &Checker{c: c} }

// Job checks from the start of the node on.
func (k *Checker) Job() job.Job {
	return job.Job{
		Name: "check-key-files", Every: checkEvery, Failure: job.Warn("key files are not checked"),
		Run: func(ctx context.Context) (time.Duration, error) {
			if err := k.Check(ctx); err != nil || !k.unconfirmed.Load() {
				return 0, err
			}
			return confirmAfter, nil
		},
	}
}

// Faults names the files that were damaged at the last check, each with its remedy.
func (k *Checker) Faults() []error {
	if faults := k.faults.Load(); faults != nil {
		return *faults
	}
	return nil
}

// Check checks all files once. An error means that some could not be checked.
func (k *Checker) Check(ctx context.Context) error {
	k.checking.Lock()
	defer k.checking.Unlock()
	found, err := k.Escrowed(ctx)
	switch repaired, unrepaired := k.c.Accounts.Repair(); {
	case unrepaired != nil:
		found.Faults = append(found.Faults, message.New("file.unrepaired", "path", datadir.Accounts.Path(k.c.Node)).Wrap(unrepaired))
	case repaired:
		k.report(datadir.Accounts.Path(k.c.Node))
	}
	var unreadable []string
	faults := slices.Clone(found.Faults)
	for _, fault := range k.load() {
		if unreadable = append(unreadable, fault.Error()); slices.Contains(k.unreadable, fault.Error()) {
			faults = append(faults, fault)
		}
	}
	k.unconfirmed.Store(len(faults) < len(found.Faults)+len(unreadable))
	k.unreadable = unreadable
	k.faults.Store(&faults)
	return err
}

// Escrowed checks and repairs the keys and passwords, from which an escrow bundle is made.
func (k *Checker) Escrowed(ctx context.Context) (datadir.Findings, error) {
	found, err := k.c.Repositories.CheckPasswords(ctx)
	state := k.c.Ledger.State()
	m, unknown := state.MemberByServerID(k.c.ServerID)
	if unknown == nil {
		var keys datadir.Findings
		keys, unknown = k.c.Keys.Check(state, m)
		found.Add(keys)
	}
	var escrowed []string
	if _, err := datadir.EscrowedFile(k.c.Node).Load(&escrowed); err == nil { // a damaged list has an alarm of its own
		found.Faults = append(found.Faults, k.c.Keys.CheckEscrowed(escrowed)...)
	}
	if !errors.Is(unknown, registry.ErrNotFound) { // else the replica has just begun
		err = errors.Join(err, unknown)
	}
	for _, path := range found.Repaired {
		k.report(path)
	}
	return found, err
}

func (k *Checker) report(path string) {
	k.c.Incidents.RaiseFile(alarm.Healed, "", path, message.New("file.rewritten"), errors.New(path))
}

// load reads what the next start will read, and returns why that would fail or go wrong.
func (k *Checker) load() (faults []error) {
	cfg := k.c.Node
	putBack := message.New("file.restore_before_restart")
	if _, err := identity.Load(datadir.CredentialsDir(cfg), cluster.NodeCredential); err != nil {
		faults = append(faults, fmt.Errorf("%w; %w: %w", message.New("credential.damaged", "path", datadir.CredentialsDir(cfg)), putBack, err))
	}
	if err := k.checkCA(); err != nil {
		faults = append(faults, fmt.Errorf("%w; %w: %w", message.New("ca.damaged", "path", datadir.CA.Path(cfg)), message.New("ca.restore"), err))
	}
	if keys, err := k.c.Keys.Deciding(); err == nil {
		if _, err := approval.Load(cfg, keys...); err != nil {
			faults = append(faults, message.New("policy.damaged", "path", approval.Path(cfg)).Wrap(err))
		}
	}
	if err := k.checkNetwork(); err != nil {
		faults = append(faults, fmt.Errorf("%w; %w: %v", message.New("file.damaged", "path", datadir.NetworkPath(cfg)),
			message.New("file.restore_and_restart"), err))
	}
	return faults
}

// checkNetwork compares what enrolment left on disk with what the node has loaded, and that with the registry.
func (k *Checker) checkNetwork() error {
	onDisk, err := datadir.LoadNetwork(k.c.Node)
	if err != nil {
		return err
	}
	loaded := k.c.Network
	if registry.MemberID(onDisk.GetMember()) == k.c.ServerID {
		onDisk.Member = loaded.GetMember() // a change of keys replaces it
	}
	if !proto.Equal(onDisk, loaded) {
		return errors.New("it has changed since the node started")
	}
	if n, err := k.c.Ledger.State().Network(); err == nil && (n.GetOrigin() != loaded.GetOrigin() || n.GetName() != loaded.GetNetwork()) {
		return errors.New("it names another network than the registry")
	}
	return nil
}

// checkCA compares the CA on this disk, if there is any of it, with the registry.
func (k *Checker) checkCA() error {
	dir := datadir.CA.Path(k.c.Node)
	if _, gone := os.Stat(dir); errors.Is(gone, fs.ErrNotExist) { // a CA that was removed as a whole has moved to another centre
		return nil
	}
	ca, err := identity.LoadCA(dir)
	if err != nil {
		if left, _ := filepath.Glob(filepath.Join(dir, "ca.*")); len(left) == 0 && !k.c.CA.Present() {
			return nil
		}
		return err
	}
	network, err := k.c.Ledger.State().Network()
	if _, taking := os.Stat(cluster.TakingPath(k.c.Node)); err != nil || taking == nil {
		return nil // this replica may not know the CA yet
	}
	for _, c := range ca.Chain {
		if !slices.ContainsFunc(registry.CAs(network), func(der []byte) bool { return bytes.Equal(der, c.Raw) }) {
			return errors.New("the registry does not know its certificate")
		}
	}
	return nil
}
