// Package preservation looks after records that are kept: it inspects them again on a schedule, and carries out appraisal and disposal when
// their retention ends. It also orders the deletion of expired versions, unused files and surplus copies.
package preservation

import (
	"context"
	"log/slog"
	"sync"

	"dengbei/node/config"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/custody/remains"
	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/throughput"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Pipeline     *ingest.Pipeline
	Quarantine   *intake.Quarantine
	Storage      *storage.Service
	Offsite      *offsite.Service
	Records      *records.Service
	Files        *filelist.Lists
	Units        *units.Service
	Lists        *itemlist.Lists
	Leftovers    *leftover.Service
	Remains      *remains.Service
	Whereabouts  *whereabouts.Service

	UnverifiedImport func(context.Context, *registrypb.Record) bool // reports that release 0.4 may have misread its terms
}

// Service re-inspects records and disposes of them. It is safe for concurrent use.
type Service struct {
	cfg       config.Config
	log       *slog.Logger
	incidents *incident.Reporter
	keys      *keyring.Keys
	ledger    *ledger.Ledger
	outbox    *ledger.Outbox
	losses    *ledger.Losses
	repos     *storage.Repositories
	catalogue *catalogue.Catalogue
	pipeline  *ingest.Pipeline
	storage   *storage.Service
	offsite   *offsite.Service
	records   *records.Service
	files     *filelist.Lists
	units     *units.Service
	lists     *itemlist.Lists
	leftovers *leftover.Service
	remains   *remains.Service

	whereabouts      *whereabouts.Service
	quarantine       *intake.Quarantine
	unverifiedImport func(context.Context, *registrypb.Record) bool

	inspected *throughput.Meter // in bytes

	registeredEnds sync.Map // by position of the record, so that reminders unseal each one once

	disposing   sync.Mutex          // held while the content of records is taken out of this centre's repositories
	untraceable sync.Map            // by orderKey: lost orders that were searched in vain since the start
	uncounted   registry.Memo[bool] // the reminders know of the purges
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	return &Service{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, keys: c.Keys, ledger: c.Ledger, outbox: c.Outbox, losses: c.Losses,
		repos: c.Repositories, catalogue: c.Catalogue, pipeline: c.Pipeline, storage: c.Storage, offsite: c.Offsite,
		records: c.Records, files: c.Files, units: c.Units, lists: c.Lists, quarantine: c.Quarantine, unverifiedImport: c.UnverifiedImport,
		leftovers: c.Leftovers, remains: c.Remains, whereabouts: c.Whereabouts,
		inspected: throughput.Open(c.Node, c.Log, "inspection", c.Node.Preservation.Every),
	}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{s.reinspectJob(), s.termsJob(), s.reclaimJob(), s.returnsJob(), s.repeatJob()}
}

// InspectionServer answers the call of the Records service that inspects a stored record.
type InspectionServer struct{ *Service }
