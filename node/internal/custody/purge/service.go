// Package purge takes a record that has turned out to be classified (涉密) out of the network. One officer blocks it and another
// approves; its centre then issues a countersigned deletion order, which blanks it in the registry. Every centre erases the old values
// from its own files and confirms that.
//
// Each step works from the registry and can be repeated, so a node may be killed at any point, or be away for any time.
package purge

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/accession/remainder"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/remains"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/officer/review"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	ServerID     string
	Keys         *keyring.Keys
	Raft         *consensus.Raft
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Storage      *storage.Service
	Catalogue    *catalogue.Catalogue
	Index        *itemindex.Index
	ScanText     *scantext.Store
	Lists        *itemlist.Lists
	Files        *filelist.Lists
	Quarantine   *intake.Quarantine
	Reviews      *review.Store
	Alarms       *alarm.Board
	Logbook      *logbook.Book
	Records      *records.Service
	Exclusions   *exclusion.Service
	Preservation *preservation.Service
	Continuity   *continuity.Service
	Remainders   *remainder.Service
	Leftovers    *leftover.Service
	Remains      *remains.Service

	// CarryOpenings gives a later record, such as a remainder, the decisions on opening that its items have from a blocked one.
	CarryOpenings  func(ctx context.Context, blocked, later *registrypb.Record) error
	ForgetCarriers func() // drops decrypted carrier reports, whose faults may name files
}

// Service orders this centre's purges, and carries out those of all centres here. It is safe for concurrent use.
type Service struct {
	approved registry.Memo[[]*registrypb.Purge]
	named    registry.Memo[[]*registrypb.Purge] // see [Service.moveAll]
	released registry.Memo[struct{}]            // see [Service.releaseScans]

	c     Config
	asked map[string]request // by block; only the job that orders uses it

	carried sync.Map // has each [carrying] that is done since the start

	mu    sync.Mutex       // guards waits, held for an instant
	waits map[uint64]error // why an approved purge is not ordered yet, by the record's position
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	return &Service{c: c, asked: map[string]request{}, waits: map[uint64]error{}}
}

// lookAgain is how soon a job looks again at what it waits for.
const lookAgain = time.Second

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	e := &eraser{Service: s, confirmed: map[string]bool{}}
	return []job.Job{
		{
			Name: "purge-orders", Changed: s.c.Ledger.Changed, Pause: lookAgain, Retry: job.Backoff{First: lookAgain, Max: 5 * time.Minute},
			Failure: job.Warn("an approved purge waits"), Run: s.orderAll,
		},
		{
			Name: "purge-erase", Changed: s.c.Ledger.Changed, Pause: lookAgain, Retry: job.Backoff{First: lookAgain, Max: 5 * time.Minute},
			Failure: job.Warn("a purged record is not erased from this centre's files yet"), Run: e.run,
		},
		{
			Name: "purge-remainders", Changed: s.c.Ledger.Changed, Every: time.Minute, Pause: lookAgain, Retry: job.Backoff{First: lookAgain, Max: 5 * time.Minute},
			Failure: job.Warn("the other items of a blocked record are not registered again yet"), Run: job.Plain(s.moveAll),
		},
	}
}
