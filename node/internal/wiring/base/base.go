// Package base builds the lowest layer of a centre, from the ledger up to the storage service. It is apart from package wiring so that
// tests of storage link no service above it.
package base

import (
	"log/slog"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/replication"
)

// Core is what nearly every service needs. The caller opens and closes it.
type Core struct {
	Config    config.Config
	Log       *slog.Logger
	Alarms    *alarm.Board
	Incidents *incident.Reporter
	ServerID  string
	Keys      *keyring.Keys
	FSM       *registry.FSM
	Raft      *consensus.Raft
	Ledger    *ledger.Ledger
	Docs      *filestore.Documents
	Dial      func(serverID string) (grpc.ClientConnInterface, error) // for bulk transfers
}

// Layer is the storage service with its parts.
type Layer struct {
	Holdings   *storage.Holdings
	VolumeSet  *volumes.Set
	Repos      *storage.Repositories
	Outbox     *ledger.Outbox
	Gaps       *ledger.Gaps
	Replicator *replication.Replicator
	Storage    *storage.Service
}

// BuildRepositories builds the parts between the ledger and the storage service. Of r it takes the limits and callbacks.
func (l *Layer) BuildRepositories(c *Core, r replication.Config) error {
	_, serial, err := registry.ParseServerID(c.ServerID)
	if err != nil {
		return err
	}
	l.Holdings = storage.NewHoldings(c.Config, c.Ledger, c.Keys, c.Docs, c.Dial, serial)
	l.VolumeSet = l.Holdings.Volumes
	l.Repos = storage.NewRepositories(l.Holdings, c.Incidents, c.Log)
	seal := func(h keyring.Hidden) ([]byte, error) { return c.Keys.SealHidden(c.Ledger.State(), h) }
	l.Outbox = ledger.NewOutbox(datadir.Outbox.Path(c.Config), c.Config.Centre, c.Ledger, seal, c.Incidents.Logger(alarm.Failure))
	if err := l.Outbox.LoadRestrictions(); err != nil {
		return err
	}
	if err := c.Ledger.LoadGaps(c.Config, c.Incidents); err != nil {
		return err
	}
	l.Gaps = c.Ledger.Gaps()
	r.Ledger, r.Documents, r.Peers, r.OpenStore = l.Holdings, c.Docs, l.Holdings, l.Holdings.OpenStore
	r.CacheDir, r.Logger = datadir.Sets.Path(c.Config), c.Log
	l.Replicator, err = replication.New(r)
	return err
}

// BuildStorage builds the storage service. It uses pauser only to rewrite a repository.
func (l *Layer) BuildStorage(c *Core, pauser storage.Pauser) {
	l.Storage = storage.New(storage.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Documents: c.Docs,
		Repositories: l.Repos, Holdings: l.Holdings, Replicator: l.Replicator, Pauser: pauser,
	})
}
