package carryover

import (
	"cmp"
	"context"
	"slices"

	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// match is an earlier item that has some mark.
type match struct {
	kind    likeness
	record  *registrypb.Record
	ordinal int
	work    *work
}

// Recognise is the [ingest.Recogniser].
func (s *Service) Recognise(ctx context.Context, a ingest.Arrival) (found ingest.Returning, _ error) {
	earlier, err := s.candidates(ctx, a)
	if err != nil {
		return found, err
	}
	matches, err := s.matchAll(ctx, a, earlier)
	if err != nil {
		return found, err
	}

	found.Labels = map[int]itemlist.Label{}
	for _, old := range earlier {
		p := &registrypb.Predecessor{Seq: old.GetSeq()}
		for i, m := range matches {
			if m.record != old || !m.work.counts(old, m.ordinal) {
				continue
			}
			p.Ordinals, p.Earlier = append(p.Ordinals, uint32(i+1)), append(p.Earlier, uint32(m.ordinal))
			if label := m.work.label(); label != (itemlist.Label{}) {
				found.Labels[i+1] = label
			}
		}

		held, err := recordinfo.HeldWithScans(s.c.Ledger.State(), old)
		if err != nil {
			return found, err
		}
		if held || len(p.GetOrdinals()) > 0 {
			found.Predecessors = append(found.Predecessors, p)
		}
	}
	return found, nil
}

// candidates returns the cancelled and purged records of this centre that may have had some of the items.
func (s *Service) candidates(ctx context.Context, a ingest.Arrival) (all []*registrypb.Record, _ error) {
	state := s.c.Ledger.State()
	if a.Amends != "" {
		rec, err := state.RecordByNumber(a.Amends)
		if err != nil || rec.GetPurgedAtMillis() == 0 || !state.Keeps(s.c.Centre, rec) {
			return nil, err
		}
		return []*registrypb.Record{rec}, nil
	}

	var items []*item.Item
	if err := a.Items(func(it *item.Item) { items = append(items, it) }); err != nil {
		return nil, err
	}
	seqs, err := s.c.EarlierRecords(ctx, items)
	if err != nil {
		return nil, err
	}

	for _, seq := range seqs {
		rec, err := state.BehindBlock(seq) // of a blocked one, only labels, terms and holds pass on before its purge is decided
		if err != nil {
			return nil, err
		}
		if rec.GetPurgedAtMillis() != 0 || registry.StateOf(rec) == life.Cancelled {
			all = append(all, rec)
		}
	}
	return all, nil
}

// matchAll returns the earlier item for each that arrives, in order. It has no record for a new one.
func (s *Service) matchAll(ctx context.Context, a ingest.Arrival, earlier []*registrypb.Record) ([]match, error) {
	if !slices.ContainsFunc(earlier, mayHaveWork) {
		return nil, nil
	}

	byMark := map[mark][]match{}
	for _, rec := range earlier {
		all, err := s.worksOf(ctx, rec)
		if err != nil {
			return nil, err
		}
		for ordinal, w := range all {
			for _, m := range w.Marks {
				byMark[m] = append(byMark[m], match{m.Kind, rec, ordinal, w})
			}
		}
	}
	if len(byMark) == 0 {
		return nil, nil
	}

	arriving, marker := works{}, markerOf(a.Batch)
	if err := a.Items(func(it *item.Item) { arriving[len(arriving)+1] = &work{Marks: marker.of(it)} }); err != nil {
		return nil, err
	}
	arriving.dropSharedMarks()

	matches := make([]match, len(arriving))
	for ordinal, w := range arriving {
		var alike []match
		for _, m := range w.Marks {
			alike = append(alike, byMark[m]...)
		}
		matches[ordinal-1] = best(alike)
	}
	return matches, nil
}

// best returns the most certain match, and of those the newest. An item that has become another of them does not count.
func best(alike []match) match {
	overtaken := map[registration]bool{}
	for _, m := range alike {
		if before, ok := predecessorOf(m.record, m.ordinal); ok {
			overtaken[before] = true
		}
	}

	alike = slices.DeleteFunc(alike, func(m match) bool { return overtaken[registration{m.record.GetSeq(), m.ordinal}] })
	if len(alike) == 0 {
		return match{}
	}
	return slices.MinFunc(alike, func(a, b match) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(b.record.GetSeq(), a.record.GetSeq()))
	})
}
