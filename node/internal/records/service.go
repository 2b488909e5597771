// Package records answers questions about registered records and registrants, and registers changes to them: cancellations,
// verification reports, registrants' entries and agreements, and supervision. It decides what each caller may see of a record.
package records

import (
	"dengbei/node/account"
	"dengbei/node/config"
	"dengbei/node/internal/call"
	"dengbei/node/internal/cluster"
	"dengbei/node/internal/incident"
	"dengbei/node/internal/job"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/offsite"
	"dengbei/node/internal/storage"
	"dengbei/node/internal/suspect"
	"dengbei/node/rpc"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Incidents    *incident.Reporter
	ServerID     string // of this enrolment of the centre
	Keys         *keyring.Keys
	Accounts     *account.Store
	Peers        *rpc.Peers
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Files        *FileLists
	Asks         *call.Limiter // bounds the requests of one account, which stay in the registry for ever
	Quarantine   *intake.Quarantine
	Cluster      *cluster.Service
	Offsite      *offsite.Service
}

// Service queries and amends records and registrants. It is safe for concurrent use.
type Service struct {
	cfg        config.Config
	incidents  *incident.Reporter
	serverID   string
	keys       *keyring.Keys
	accounts   *account.Store
	peers      *rpc.Peers
	ledger     *ledger.Ledger
	outbox     *ledger.Outbox
	repos      *storage.Repositories
	catalogue  *catalogue.Catalogue
	files      *FileLists
	asks       *call.Limiter
	quarantine *intake.Quarantine
	cluster    *cluster.Service
	offsite    *offsite.Service
	suspects   *suspect.Finder

	questions *call.Limiter // bounds how often one caller looks for files
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	return &Service{
		cfg: c.Node, incidents: c.Incidents, serverID: c.ServerID, keys: c.Keys, accounts: c.Accounts, peers: c.Peers,
		ledger: c.Ledger, outbox: c.Outbox, repos: c.Repositories, catalogue: c.Catalogue, files: c.Files, asks: c.Asks,
		quarantine: c.Quarantine, cluster: c.Cluster, offsite: c.Offsite,
		questions: call.NewLimiter(maxQuestions, questionsPerSec), suspects: suspect.NewFinder(c.Ledger, c.Keys),
	}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job { return []job.Job{s.catalogueJob(), s.files.job()} }

// RecordsServer answers the calls of the Records service, all but Inspect.
type RecordsServer struct{ *Service }

// RegistrationServer answers the call of the Network service that adds a registrant.
type RegistrationServer struct{ *Service }
