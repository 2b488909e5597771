// Package retrieval gives records and their items back: it takes access requests and their approvals, and streams what an approved request covers. A
// restore is recorded durably before its first byte leaves the node.
package retrieval

import (
	"context"
	"log/slog"
	"sync"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry/catalogue"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Holdings     *storage.Holdings
	Catalogue    *catalogue.Catalogue
	Asks         *call.Limiter // bounds the requests of one account, which stay in the registry for ever
	Offsite      *offsite.Service
	Records      *records.Service
	Certificates *certificates.Server
	Units        *units.Service
	Lists        *itemlist.Lists
	Peers        *rpc.Peers
	Accounts     *account.Store
	Search       *search.Service

	// Opened returns the ordinals of a record's items that are opened (开放) now.
	Opened func(context.Context, *registrypb.Record) (map[int]bool, error)
	// Reviews is Opened with false for the items that officers have kept closed or withdrawn.
	Reviews func(context.Context, *registrypb.Record) (map[int]bool, error)
	// Released is Opened for the items whose opening has released their unread pages.
	Released func(context.Context, *registrypb.Record) (map[int]bool, error)
	// Reviewed reports whether the opening review has seen the present description of an opened item.
	Reviewed func(context.Context, *itemlist.Entry) (bool, error)
}

// Service answers access requests and restores records. It is safe for concurrent use.
type Service struct {
	cfg          config.Config
	log          *slog.Logger
	keys         *keyring.Keys
	ledger       *ledger.Ledger
	outbox       *ledger.Outbox
	losses       *ledger.Losses
	repos        *storage.Repositories
	holdings     *storage.Holdings
	catalogue    *catalogue.Catalogue
	asks         *call.Limiter
	offsite      *offsite.Service
	records      *records.Service
	certificates *certificates.Server
	units        *units.Service
	lists        *itemlist.Lists
	peers        *rpc.Peers
	accounts     *account.Store
	search       *search.Service
	opened       func(context.Context, *registrypb.Record) (map[int]bool, error)
	reviews      func(context.Context, *registrypb.Record) (map[int]bool, error)
	released     func(context.Context, *registrypb.Record) (map[int]bool, error)
	reviewed     func(context.Context, *itemlist.Entry) (bool, error)

	releases ledger.SignedEvents[pageRelease]
	heldUp   heldRequests

	deferring sync.Mutex // held from looking at a request until it, or a restore under it, is in the outbox
	printing  sync.Mutex // held while the file of [printedUses] changes
}

// New returns the service.
func New(c Config) *Service {
	return &Service{
		cfg: c.Node, log: c.Log, keys: c.Keys, ledger: c.Ledger, outbox: c.Outbox, losses: c.Losses, repos: c.Repositories,
		holdings: c.Holdings, catalogue: c.Catalogue, asks: c.Asks, offsite: c.Offsite, records: c.Records, certificates: c.Certificates,
		units: c.Units, lists: c.Lists, peers: c.Peers, accounts: c.Accounts, search: c.Search, opened: c.Opened, reviews: c.Reviews,
		released: c.Released, reviewed: c.Reviewed,

		releases: ledger.SignedEvents[pageRelease]{Outbox: c.Outbox, Keys: c.Keys, Kind: life.MarkReviewed, Domain: "dengbei/release/v1"},
	}
}
