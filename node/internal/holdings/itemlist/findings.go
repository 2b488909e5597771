package itemlist

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry/registrypb"
)

// A certified list is never rewritten, so what a release up to 0.5 has left out of it is stored beside it: one small file for each record
// and kind of finding. The file is also the mark that the record was worked out. A missing or damaged one says nothing.

// findingKind is a part of a file's name.
type findingKind string

const (
	foundVolumes    findingKind = "volumes"    // an inheritance, which quotes labels and terms
	foundTermCode   findingKind = "term-code"  // a bool
	foundNeighbours findingKind = "neighbours" // positions and ordinals of other records' items
)

// finding is the content of such a file.
type finding[T any] struct {
	Name  string `json:"name"` // of the file, so that no other file passes for it
	Value T      `json:"value"`
}

// findingName has the submission too, since a recovered network can give a position to another record.
func findingName(rec *registrypb.Record, kind findingKind) string {
	return fmt.Sprintf("%d-%.8x.%s", rec.GetSeq(), rec.GetSubmission(), kind)
}

// loadFinding reports false if a record is not worked out yet.
func loadFinding[T any](l *Lists, rec *registrypb.Record, kind findingKind) (T, bool) {
	var f finding[T]
	name := findingName(rec, kind)
	if err := datadir.LoadProgress(l.cfg, slog.New(slog.DiscardHandler), datadir.OldCatalogues, name, &f); err != nil || f.Name != name {
		var none T
		return none, false
	}
	return f.Value, true
}

// saveFinding does not fail, because an answer needs no free disk. The record is then worked out again.
func saveFinding[T any](l *Lists, rec *registrypb.Record, kind findingKind, value T) {
	name := findingName(rec, kind)
	_ = datadir.SaveProgress(l.cfg, datadir.OldCatalogues, name, finding[T]{name, value})

	// A purge may have erased the record while it was being read.
	if now, err := l.ledger.State().RecordBySeq(rec.GetSeq()); err != nil || now.GetPurgedAtMillis() != 0 {
		_ = l.Erase(rec)
	}
}

// Erase durably deletes what is stored of a purged record's catalogue.
func (l *Lists) Erase(rec *registrypb.Record) error {
	l.long.forget(rec)

	err := os.Remove(datadir.OldCatalogues.File(l.cfg, findingName(rec, foundVolumes)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(datadir.OldCatalogues.Path(l.cfg))
}
