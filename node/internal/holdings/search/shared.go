package search

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/render"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Of a shared file, an item is withheld for the marks on its own pages, and is found by their text. That text leaves out the pages that
// it has together with an item which is withheld or has a stricter label. Where nobody knows whose a page is, it is that of all.

// partOf returns an item's pages in one of its files. It is zero for a file that is not shared.
func (r *recordFiles) partOf(ctx context.Context, e *itemindex.Extraction, f item.File) (part render.Part, _ error) {
	sharing, err := r.cfg.Lists.Sharing(ctx, r.opened)
	holders := sharing[f.FullPath()]
	own, shared := holders.Find(e.Ordinal)
	if !shared {
		return part, err
	}

	if !r.shared {
		r.shared, r.changesSeen = true, r.sharingChanges.Load()
	}
	withheld, err := r.Withheld(ctx, r.opened)
	part.Own, part.Pages = render.Range{First: own.First, Last: own.Last}, holders.Pages()

	// Unnumbered leaves are read for marks with the item beside them. They give it no text, since the contents name all items.
	if before := own.Leaves.Before; before > 0 && own.First == before+1 {
		part.Own.First, part.Closed = 1, append(part.Closed, render.Range{First: 1, Last: before})
	}
	if after := own.Leaves.After; after > 0 && own.Last+after == part.Pages {
		part.Own.Last, part.Closed = part.Pages, append(part.Closed, render.Range{First: own.Last + 1, Last: part.Pages})
	}

	for _, h := range holders {
		if h != own && (h.StricterThan(own) || withheld.Has(h.Ordinal)) {
			part.Closed = append(part.Closed, render.Range{First: h.First, Last: h.Last})
		}
	}
	return part, err
}

// within returns those of a file's scanned pages that are in a range.
func within(scans []render.Scan, own render.Range) []render.Scan {
	return slices.DeleteFunc(slices.Clone(scans), func(s render.Scan) bool { return s.Member != "" || !own.Has(s.Page) })
}

// putText stores extractions, unless an item that shares a file was withheld or cleared while they were made. They then stay pending.
func (r *recordFiles) putText(ctx context.Context, done []itemindex.Extraction) error {
	if r.shared {
		r.settling.Lock()
		defer r.settling.Unlock()
		if r.sharingChanges.Load() != r.changesSeen {
			return nil
		}
	}
	return r.cfg.Index.PutText(ctx, done)
}

// sharersOf returns the items whose text changes when an item is withheld or cleared. Those that are withheld get their turn when they
// are cleared. Without the list there are none: it is made again, and then indexed again.
func (s *Service) sharersOf(ctx context.Context, q itemindex.Question, all map[int]itemindex.Question) []int {
	rec, err := s.cfg.Ledger.State().RecordBySeq(q.Record)
	if err != nil {
		return nil
	}
	sharing, _ := s.cfg.Lists.Sharing(ctx, rec)
	others := sharing.Others(q.Ordinal)
	if len(others) == 0 {
		return nil
	}
	return slices.DeleteFunc(append(others, q.Ordinal), func(ordinal int) bool { return all[ordinal].Withholds() })
}

// putQuestion is [itemindex.Index.PutQuestion] for a question that begins or ends. The caller holds s.settling.
func (s *Service) putQuestion(ctx context.Context, q itemindex.Question, all map[int]itemindex.Question) error {
	if sharers := s.sharersOf(ctx, q, all); len(sharers) > 0 {
		defer s.sharingChanges.Add(1)
		if err := s.cfg.Index.ExtractAgain(ctx, q.Record, sharers); err != nil { // first, so that a crash repeats it
			return err
		}
	}
	return s.cfg.Index.PutQuestion(ctx, q)
}

// isShared reports whether several items may have a file.
func (s *Service) isShared(ctx context.Context, rec *registrypb.Record, path string) bool {
	sharing, err := s.cfg.Lists.Sharing(ctx, rec)
	return err != nil || sharing[path] != nil
}

// sharesWithWithheld reports whether a withheld item has a file.
func (g eligibility) sharesWithWithheld(ctx context.Context, rec *registrypb.Record, f item.File) (bool, error) {
	withheld := g.records[rec.GetSeq()].withheld
	if len(withheld) == 0 {
		return false, nil
	}

	sharing, err := g.service.cfg.Lists.Sharing(ctx, rec)
	for _, h := range sharing[f.FullPath()] {
		if withheld.Has(h.Ordinal) {
			return true, nil
		}
	}
	return false, err
}
