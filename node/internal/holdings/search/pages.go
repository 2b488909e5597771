package search

import (
	"context"
	"errors"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// findPages adds to the known pages of an item's file those in its record's backups, and those that other records have of the same file.
// The record gets its own copy of these, since the others may be destroyed first.
func (r *recordFiles) findPages(ctx context.Context, e *itemindex.Extraction, file string, known []render.Scan) ([]render.Scan, error) {
	saved, errSaved := r.cfg.Backups.Pages(ctx, r.opened, file)
	others, err := r.cfg.Index.RecordsWithPages(ctx, file, e.Record)
	if err := errors.Join(errSaved, err); err != nil {
		return known, err
	}

	all := scantext.Merge(known, saved)
	for _, seq := range others {
		other, err := r.cfg.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return known, err
		}
		if storage.NotDestroyed(other) != nil {
			continue
		}
		saved, _ := r.cfg.Backups.Pages(ctx, other, file) // this item does not wait for another record's repository
		all = scantext.Merge(all, scantext.Merge(r.cfg.Pages.Pages(other.GetNumber(), file), saved))
	}

	if len(scantext.Missing(known, all)) == 0 {
		return known, nil
	}
	return all, r.cfg.Pages.Copy(r.opened.GetNumber(), file, all, r.stillKept(e))
}

// stillKept returns a function that reports whether an item may get text. An order can come while a page is read.
func (s *Service) stillKept(e *itemindex.Extraction) func() bool {
	return func() bool {
		rec, err := s.cfg.Ledger.State().RecordBySeq(e.Record)
		return err == nil && hasContent(rec, e.Ordinal)
	}
}

func hasContent(rec *registrypb.Record, ordinal int) bool {
	return storage.NotDestroyed(rec) == nil && registry.ItemDestroyedAt(rec, ordinal) == 0
}

// removePages deletes from the data directory the text of what an order has destroyed.
func (s *Service) removePages(ctx context.Context, order *registrypb.Release) (failed error) {
	for _, seq := range storage.OrderedRecords(order) {
		rec, err := s.cfg.Ledger.State().RecordBySeq(seq)
		if err == nil && s.cfg.Pages.Has(rec.GetNumber()) {
			err = s.removePagesOf(ctx, rec)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

func (s *Service) removePagesOf(ctx context.Context, rec *registrypb.Record) error {
	if rec.GetDestroyedAtMillis() != 0 || rec.GetPurgedAtMillis() != 0 {
		return s.cfg.Pages.RemoveRecord(rec.GetNumber())
	}
	if len(registry.DestroyedItems(rec)) == 0 {
		return nil
	}

	var unneeded scantext.Unneeded
	err := s.cfg.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		unneeded.Add(c.Item, c.Destroyed())
		return nil
	})
	if errors.Is(err, rpc.ErrLost) { // nobody can tell whose pages they are
		return s.cfg.Pages.RemoveRecord(rec.GetNumber())
	}
	if err != nil {
		return err
	}
	return s.cfg.Pages.RemoveFiles(rec.GetNumber(), unneeded.Files())
}
