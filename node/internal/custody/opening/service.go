// Package opening is the opening review (开放审核) of the items in the archive's custody, and the public catalogue of those that were opened.
// A decision is a sealed and signed event of the item's record, so a recovery brings it back and a purge erases it.
package opening

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry/life"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Info         *recordinfo.Reader
	Records      *records.Service
	Transfers    *transfer.Service
	Index        *itemindex.Index
	Search       *search.Service
	Retrieval    *retrieval.Service
}

// Service reviews and publishes. It is safe for concurrent use.
type Service struct {
	c        Config
	events   ledger.SignedEvents[decision]
	deciding sync.Mutex // held while a decision is registered
	wake     chan struct{}
	dueSince atomic.Int64 // of an item that waits for its review; 0: none does

	publishing    sync.Mutex   // held while the last export is stored or compared
	outdatedSince atomic.Int64 // when it was found to list too much; 0: it was not

	mu    sync.Mutex       // guards quiet
	quiet map[string]int64 // by transfer: before when none of its undecided items is due
}

// New returns the service. It reminds of nothing before its job has run.
func New(c Config) *Service {
	events := ledger.SignedEvents[decision]{Outbox: c.Outbox, Keys: c.Keys, Kind: life.OpeningDecided, Domain: "dengbei/opening/v1", Local: true}
	return &Service{c: c, events: events, wake: make(chan struct{}, 1)}
}

// Server answers the calls of the Openings service.
type Server struct {
	nodepb.UnimplementedOpeningsServer
	*Service
}

// States of an item. They are public: add, never rename.
const (
	stateDue    = "due"
	stateEarly  = "early"
	stateOpened = "opened"
	stateClosed = "closed"

	stateWithheld = "withheld" // for a secrecy mark; such an item is not listed
	stateReplaced = "replaced" // a scan or a conversion, by a later scan; not listed either
)

// batchSize is the most items on a page and in a decision.
const batchSize = 100

// admit refuses callers of other centres, and brings the replica up to date: it must know of every withdrawal.
func (s *Service) admit(ctx context.Context) error {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return err
	}
	return s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
}

// admitLocally is [Service.admit] for what opens nothing, and so needs no quorum. It reports whether there is one.
func (s *Service) admitLocally(ctx context.Context) (quorum bool, _ error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return false, err
	}
	stale, err := s.c.Ledger.TryAwait(ctx, nodepb.ReadLevel_LINEARIZABLE)
	return stale == nil, err
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Openings_Decide_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.DecideOpeningRequest) error {
		_, err := s.decidable(ctx, req)
		return err
	})}
}
