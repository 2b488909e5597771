// Package recovery brings a lost centre back, and prepares for that: key escrow, drills and the recovery plan. A recovery can be repeated at
// any point, and counts a record as back only after comparing it with its certificate.
package recovery

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/integrity"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/loss"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/registry/catalogue"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	Network      *nodepb.EnrolReply // as enrolment left it
	Keys         *keyring.Keys
	Accounts     *account.Store
	Peers        *rpc.Peers
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Loss         *loss.Service
	Documents    *filestore.Documents
	Repositories *storage.Repositories
	Holdings     *storage.Holdings
	Storage      *storage.Service
	Catalogue    *catalogue.Catalogue
	Pipeline     *ingest.Pipeline
	Cluster      *cluster.Service
	Integrity    *integrity.Checker
	Offsite      *offsite.Service
	Units        *units.Service
	Preservation *preservation.Service

	Reinstate func(context.Context) error // brings back what the centre had beside its records; may be nil
	Audit     func(logbook.Entry) error

	// Recoverable says whether this centre could be recovered now, in sentences by language.
	Recoverable func(context.Context) map[string][]string

	// OnSetUntil returns the registry time up to which an offline set has the bundles, or 0.
	OnSetUntil func(context.Context) int64

	// Superior returns the officers of the superior centre, with IDs "account@code". It may be nil.
	Superior func(context.Context) ([]*nodepb.Named, error)
}

// Service escrows a centre's keys, runs drills, and recovers the centre. It is safe for concurrent use.
type Service struct {
	cfg          config.Config
	log          *slog.Logger
	incidents    *incident.Reporter
	network      *nodepb.EnrolReply
	keys         *keyring.Keys
	accounts     *account.Store
	peers        *rpc.Peers
	ledger       *ledger.Ledger
	outbox       *ledger.Outbox
	losses       *ledger.Losses
	loss         *loss.Service
	docs         *filestore.Documents
	repos        *storage.Repositories
	holdings     *storage.Holdings
	storage      *storage.Service
	catalogue    *catalogue.Catalogue
	pipeline     *ingest.Pipeline
	cluster      *cluster.Service
	integrity    *integrity.Checker
	offsite      *offsite.Service
	units        *units.Service
	preservation *preservation.Service
	reinstate    func(context.Context) error
	audit        func(logbook.Entry) error
	superior     func(context.Context) ([]*nodepb.Named, error)
	recoverable  func(context.Context) map[string][]string
	onSetUntil   func(context.Context) int64

	split      atomic.Pointer[split]
	ceremony   escrow.Ceremony
	caCeremony escrow.Ceremony // by split and share, since the holders have no accounts here
	handouts   handoutStore
	splitting  sync.Mutex   // held by a split among accounts, and while a successor of the CA takes over
	recoverMu  sync.Mutex   // held by a recovery
	finishing  sync.RWMutex // held while a repository's recovery ends, and for reading while a carrier's file is committed
	drilling   sync.Mutex   // held by a drill

	job         jobState
	storingKeys sync.Mutex // held while keys come back, which may happen beside a running job

	takeoverErr   atomic.Pointer[error] // of the last attempt
	bundleChanges atomic.Uint64         // wakes the job that looks for copies of the bundles
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	return &Service{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, network: c.Network, keys: c.Keys, accounts: c.Accounts, ledger: c.Ledger,
		outbox: c.Outbox, losses: c.Losses, docs: c.Documents, repos: c.Repositories, holdings: c.Holdings, catalogue: c.Catalogue,
		pipeline: c.Pipeline, cluster: c.Cluster, integrity: c.Integrity, offsite: c.Offsite, units: c.Units, preservation: c.Preservation,
		reinstate: c.Reinstate, audit: c.Audit, superior: c.Superior, recoverable: c.Recoverable, loss: c.Loss, storage: c.Storage,
		peers: c.Peers, onSetUntil: c.OnSetUntil, job: jobState{wake: make(chan struct{}, 1)},
	}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{s.RecoveryJob(), s.drillJob(), s.takeoverJob(), s.sharesJob(), s.BundleCopiesJob(s.positionsOf), s.OfferJob()}
}

// EscrowServer answers the calls of the Backups service that split keys and recover with them.
type EscrowServer struct{ *Service }
