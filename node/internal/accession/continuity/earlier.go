package continuity

import (
	"context"
	"encoding/json"
	"slices"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Earlier is a registered item that a line may continue.
type Earlier struct {
	registry.Version
	Current *itemlist.Current // nil if its list is gone

	marks []mark
	work  []itemlist.Work
}

// ID returns the item's.
func (e *Earlier) ID() item.ID { return item.ID{Record: e.Record.GetNumber(), Ordinal: e.Ordinal} }

// Destroyed reports whether it was destroyed after an appraisal.
func (e *Earlier) Destroyed() bool { return registry.ItemDestroyedAt(e.Record, e.Ordinal) != 0 }

// staysInForce reports whether it is in the holdings, or would be without a block, unless a line replaces it.
func (e *Earlier) staysInForce() bool {
	return e.Current != nil && registry.ItemInForce(e.Current.Record, e.Ordinal)
}

// isAmended reports whether an amendment of its record either replaces it or leaves it in the holdings.
func (e *Earlier) isAmended() bool {
	return e.Current != nil && !e.Destroyed() && registry.StateOf(e.Record) != life.Cancelled
}

// isWorkedOn reports whether staff may have corrected or scanned it.
func (e *Earlier) isWorkedOn() bool {
	return e.Current == nil || e.Current.Item.Correction != nil || len(e.Current.Renditions.Scans()) > 0 || e.Current.Unread != nil
}

// itemsOf returns the items of a record as far as they can still be recognised. It reads behind a block, which may end.
func (s *Service) itemsOf(ctx context.Context, rec *registrypb.Record) ([]*Earlier, error) {
	switch {
	case rec.GetPurgedAtMillis() != 0:
		return s.keptItemsOf(rec)
	case rec.GetDestroyedAtMillis() != 0:
		return nil, nil
	}

	behind, err := s.c.Ledger.State().BehindBlock(rec.GetSeq())
	if err != nil {
		return nil, err
	}
	hidden, err := s.c.Keys.OpenRecord(behind)
	if err != nil {
		return nil, err
	}

	if _, unlisted := s.c.Ledger.State().ItemRootOf(rec.GetSeq()); unlisted != nil {
		s.c.Lists.Await(ctx)
	}

	var all []*Earlier
	m := marker{s.c.SourceOf(hidden.Fields[keyring.HiddenBatch])}
	err = s.c.Lists.EachArrived(ctx, behind, func(c *itemlist.Current) error {
		if !c.Item.Accompanying {
			e := &Earlier{Version: registry.Version{Record: rec, Ordinal: c.ID.Ordinal}, Current: c, work: []itemlist.Work{c.Work()}}
			e.marks, all = m.ofRegistered(c.Registered(), c.Item, c.SourceFiles()), append(all, e)
		}
		return nil
	})
	if isLost := itemlist.IsGone(err) || s.c.Losses.Has(rec.GetNumber()); err != nil && isLost && rec.GetImport() != nil {
		all, err = itemsOfLostImport(rec, hidden), nil
	}
	if err != nil {
		return nil, err
	}

	marks := make([][]mark, len(all))
	for i, e := range all {
		marks[i] = e.marks
	}
	dropShared(marks)
	for i, e := range all {
		e.marks = marks[i]
	}
	if rec.GetImport() != nil {
		s.markSaidSame(all)
	}
	return all, nil
}

// markSaidSame lets items be recognised by the keys of the rows that officers have said to be them.
func (s *Service) markSaidSame(items []*Earlier) {
	said := s.c.SaidSame()
	for _, e := range items {
		for _, key := range said[e.ID().String()] {
			e.marks = append(e.marks, mark{sameKey, uint64(exclusion.TagOf(key))})
		}
	}
}

// itemsOfLostImport goes by the keys that were sealed with the record.
func itemsOfLostImport(rec *registrypb.Record, hidden keyring.Hidden) (all []*Earlier) {
	for i, tag := range exclusion.SealedTags(hidden) {
		all = append(all, &Earlier{Version: registry.Version{Record: rec, Ordinal: i + 1}, marks: []mark{{sameKey, uint64(tag)}}})
	}
	return all
}

func (s *Service) keptItemsOf(rec *registrypb.Record) (all []*Earlier, _ error) {
	kept, err := s.c.Lists.KeptOf(rec.GetSeq())
	if err != nil {
		return nil, err
	}

	for ordinal, x := range kept {
		e := &Earlier{Version: registry.Version{Record: rec, Ordinal: ordinal}, work: x.Work}
		if err := json.Unmarshal(x.Marks, &e.marks); err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b *Earlier) int { return a.Ordinal - b.Ordinal })
	return all, nil
}

// ToKeep returns by ordinal what the purge of a record has to keep for the later versions of its items, and for their printed proofs.
func (s *Service) ToKeep(ctx context.Context, rec *registrypb.Record) (map[int]itemlist.Kept, error) {
	items, err := s.itemsOf(ctx, rec)
	if err != nil || len(items) == 0 {
		return nil, err
	}

	kept, printed := map[int]itemlist.Kept{}, s.newPrintedCodes()
	for _, e := range items {
		if e.Destroyed() {
			continue
		}
		marks, err := json.Marshal(e.marks)
		if err != nil {
			return nil, err
		}
		codes, err := printed.of(e.Version)
		if err != nil {
			return nil, err
		}
		kept[e.Ordinal] = itemlist.Kept{Marks: marks, Work: e.work, Codes: codes}
	}
	return kept, nil
}
