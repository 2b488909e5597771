// Package offsite plans where copies of a centre's repositories are kept, audits them, and tracks copies on removable media. Package
// replication moves the bytes.
package offsite

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/host/throughput"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry/catalogue"
	"dengbei/replication"
	"dengbei/replication/carrier"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	ServerID     string             // of this enrolment of the centre
	Network      *nodepb.EnrolReply // as enrolment left it
	Keys         *keyring.Keys
	Raft         *consensus.Raft
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Repositories *storage.Repositories
	Holdings     *storage.Holdings
	Replicator   *replication.Replicator
	Links        *links.Links
	Catalogue    *catalogue.Catalogue
	Storage      *storage.Service
	Cluster      *cluster.Service
	PutBack      func(serverID string) bool // a member has another history than this centre

	Outdated func(context.Context, *carrier.Inventory) (Outdated, error)
}

// Service plans, audits and reports the off-site copies of a centre's repositories. It is safe for concurrent use.
type Service struct {
	cfg        config.Config
	log        *slog.Logger
	incidents  *incident.Reporter
	serverID   string
	network    *nodepb.EnrolReply
	keys       *keyring.Keys
	raft       *consensus.Raft
	ledger     *ledger.Ledger
	outbox     *ledger.Outbox
	repos      *storage.Repositories
	holdings   *storage.Holdings
	replicator *replication.Replicator
	links      *links.Links
	catalogue  *catalogue.Catalogue
	storage    *storage.Service
	cluster    *cluster.Service
	putBack    func(serverID string) bool
	outdated   func(context.Context, *carrier.Inventory) (Outdated, error)

	audits           *throughput.Meter // in repositories
	history          history
	lagState         lag
	waits            waits
	heard            reports
	recoveryProgress atomic.Pointer[nodepb.RecoveryProgress]
	loads            carrierLoads
	carriers         carrierCache
	released         releasedFiles
	reporting        sync.Mutex // held while a carrier is registered

	acknowledging sync.Mutex // held while acknowledged is replaced
	acknowledged  atomic.Pointer[acknowledgement]
}

// New reads the daily history of sizes and lag, what is acknowledged, and which drives are awaited.
func New(c Config) (*Service, error) {
	s := &Service{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, serverID: c.ServerID, network: c.Network, keys: c.Keys, raft: c.Raft,
		ledger: c.Ledger, outbox: c.Outbox, repos: c.Repositories, holdings: c.Holdings, replicator: c.Replicator, links: c.Links,
		catalogue: c.Catalogue, storage: c.Storage, cluster: c.Cluster, putBack: c.PutBack, outdated: c.Outdated,
		audits: throughput.Open(c.Node, c.Log, "audit", c.Node.AuditEvery),
	}
	if err := datadir.LoadProgress(c.Node, c.Log, datadir.History, "days", &s.history.days); err != nil {
		return nil, err
	}
	known, err := s.acknowledgementFile().Load()
	if err != nil {
		return nil, err
	}
	s.acknowledged.Store(&known)
	if s.waits.of, err = s.waitsFile().Load(); err != nil {
		return nil, err
	}
	s.heard.progress = map[string]*nodepb.ProgressReply{}
	return s, datadir.LoadProgress(c.Node, c.Log, datadir.ReportedWaits, "", &s.heard.seedings)
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{s.declarationJob(), s.silenceJob(), s.auditJob(), s.lagJob()}
}

// BackupsServer answers the calls of the Backups service that list and check repositories.
type BackupsServer struct{ *Service }
