// Package transfer passes the custody of registered records from a unit to the centre's archive (移交进馆), and exports what was transferred.
//
// An officer opens a transfer, the unit gives its opening opinion, a job inspects the stored bytes, the unit signs, and two officers accept.
// Every step and every record's inspection result is one command in the registry. The package writes nothing else, so a transfer goes on after
// a crash where it was.
package transfer

import (
	"dengbei/node/config"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/people/succession"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry/catalogue"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Lists        *itemlist.Lists
	Records      *records.Service
	Successions  *succession.Service
	Units        *units.Service
	Retrieval    *retrieval.Service
	Preservation *preservation.Service
}

// Service carries out transfers. It is safe for concurrent use.
type Service struct {
	c       Config
	backlog backlog
	wake    chan struct{} // an inspection has begun
}

// New returns the service. Nothing is inspected before its job is started.
func New(c Config) *Service { return &Service{c: c, wake: make(chan struct{}, 1)} }

// Server answers the calls of the Custody service.
type Server struct {
	nodepb.UnimplementedCustodyServer
	*Service
}
