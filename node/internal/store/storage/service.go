// Package storage keeps a centre's own repositories and the copies that it holds for others. It takes snapshots, repairs damage from
// other centres, scrubs, and deletes what registered orders release.
//
// A repository has one writer at a time: see [Repositories.Write] and [Service.Rewrite]. Nothing is offered for registration before it
// was read back from disk.
package storage

import (
	"log/slog"
	"sync"

	"dengbei/node/config"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/throughput"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Documents    *filestore.Documents
	Repositories *Repositories
	Holdings     *Holdings
	Replicator   *replication.Replicator
	Pauser       Pauser
}

// Service scrubs and repairs what lies on this node, serves it to peers, and follows deletion orders. It is safe for concurrent use.
type Service struct {
	cfg        config.Config
	log        *slog.Logger
	incidents  *incident.Reporter
	keys       *keyring.Keys
	ledger     *ledger.Ledger
	outbox     *ledger.Outbox
	docs       *filestore.Documents
	repos      *Repositories
	holdings   *Holdings
	replicator *replication.Replicator
	pauser     Pauser

	settled  registry.Memo[bool] // by repository: no order about it is open
	suspects chan suspect
	fetching sync.Map // by CopyOf, a *fetching

	unobeyed   registry.Memo[[]*registrypb.Release] // by held repository
	unsigned   sync.Map                             // by deferralKey: destructions that were obeyed, and whose confirmation waits for earlier orders
	datedAhead sync.Map                             // by ID: when this run first saw an order that is dated ahead of its clock
	requesting sync.Mutex                           // held while the file of requests is changed

	awaited sync.Map // by repository, an awaitedAnswer

	disks     disks
	comparing sync.Mutex // held while the copies are compared

	metering    sync.Mutex                   // guards scrubMeters
	scrubMeters map[string]*throughput.Meter // by volume
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	return &Service{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, keys: c.Keys, ledger: c.Ledger, outbox: c.Outbox, docs: c.Documents,
		repos: c.Repositories, holdings: c.Holdings, replicator: c.Replicator, pauser: c.Pauser,
		suspects: make(chan suspect, 100),
		disks:    disks{requested: map[string]uint64{}, last: map[string]comparison{}},
	}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{s.holdings.job(), s.scrubJob(), job.Loop("suspect-files", s.watchSuspects), s.deletionJob(), s.sweepJob(), s.comparisonJob()}
}
