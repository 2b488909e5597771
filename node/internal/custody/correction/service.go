// Package correction corrects the descriptions of items in the archive's custody (更正著录).
//
// The corrected items of a record are one list in the record's repository, whose signed root is in the log. Package itemlist applies it
// whenever items are read. No file of an item is read or stored again.
package correction

import (
	"context"
	"sync"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre       string
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Storage      *storage.Service
	Files        *filelist.Lists
	Lists        *itemlist.Lists
	Retrieval    *retrieval.Service
	Preservation *preservation.Service
}

// Service corrects items. It is safe for concurrent use.
type Service struct {
	c          Config
	correcting sync.Mutex // held from reading a record's corrections until the next ones are registered
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

// Batch is any number of corrections with one reason.
type Batch struct {
	Reason   string
	Officers []string // as "<account>@<code>"; some changes take two
	Changes  []Change // one for an item at most

	// Refused, if set, is told of each change that is refused, perhaps twice. The others are then registered without it.
	Refused func(item.ID)

	// TakeOver is set if the changes are those of an import's source.
	TakeOver *TakeOver

	codeOf string // as in the approved request
	codes  *newCodes
	uses   *nodepb.UsesOfClosed // gets the requests for the items that are closed; may be nil
}

// TakeOver keeps changes that were prepared from earlier descriptions from undoing the corrections since.
type TakeOver struct {
	Revisions map[item.ID]int // how many each item had then
	Overtaken func(item.ID)   // is told of each item that has got more, perhaps twice; its change is left out
}

// Change gives an item its whole new metadata.
type Change struct {
	ID       item.ID
	Metadata []item.Element
}

// Apply registers a batch. A change that is refused stops it before anything is stored. Changes that change nothing are passed over,
// so a batch that was interrupted can be repeated.
func (s *Service) Apply(ctx context.Context, b Batch) error {
	s.correcting.Lock()
	defer s.correcting.Unlock()

	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	_, err := s.apply(ctx, b)
	return err
}

func (s *Service) command(m *registrypb.Manifest, lists []*registrypb.Corrections) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_CorrectItems{
		CorrectItems: &registrypb.CorrectItems{Authority: s.c.Centre, Manifest: m, Lists: lists},
	}}
}
