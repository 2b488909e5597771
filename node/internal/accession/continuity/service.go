// Package continuity decides which earlier item each line of a registration continues: for an amendment, a repeated submission and a
// repeated import alike. The registry stores the answer as links. docs/design/items.md has the rules.
package continuity

import (
	"context"
	"log/slog"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre       string
	Log          *slog.Logger
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Lists        *itemlist.Lists
	Files        *filelist.Lists
	Quarantine   *intake.Quarantine

	Restricted func() bool // after a rollback
	// SourceOf returns what the batches of all imports of one source have in common; "" for any other batch.
	SourceOf func(batch string) string
	// ImportedBefore returns the positions of the records that may have had some items of an import.
	ImportedBefore func(context.Context, []*item.Item) ([]uint64, error)
	// SaidSame returns by the ID of an item the keys of the rows that officers of an import have said to be that item.
	SaidSame func() map[string][]importplan.Key
	// CancelledWithImport reports whether a record has ended only because its import was taken back.
	CancelledWithImport func(*registrypb.Record) bool
}

// Service links items. It is safe for concurrent use.
type Service struct {
	c Config

	// Only the job uses these.
	centres  []string // whose records this centre keeps; a merger adds one
	next     uint64   // position from which on it has not looked at records
	unlinked []uint64 // records before it that still await their links, ascending
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }
