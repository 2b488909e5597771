package opening

import (
	"context"
	"maps"
	"sync"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A new scan is reviewed like an item, since it may show what the old one did not. It counts as opened only while its item is opened too,
// and it has no line in the catalogue or in the counts. Nor has a conversion whose item the archive holds.

// reviewable returns [Service.holdings] with the records of their new scans, each after its items' record and with that one's opinion.
func (s *Service) reviewable() (all []held, _ error) {
	holdings, err := s.holdings()
	if err != nil {
		return nil, err
	}

	state := s.c.Ledger.State()
	for _, h := range holdings {
		rec, err := state.RecordBySeq(h.GetSeq())
		if err != nil {
			return nil, err
		}
		if all = append(all, h); !registry.MayHaveItemsInForce(rec) {
			continue
		}

		records, err := recordinfo.ScanRecords(state, rec)
		if err != nil {
			return nil, err
		}
		for _, scans := range records {
			all = append(all, heldAlone(scans, h.GetOpening()))
		}
	}
	return all, nil
}

// closeWithItems takes from the opened scans of a record those whose items are not opened.
func (s *Service) closeWithItems(x *registrypb.ScanOf, opened map[int]bool) error {
	original, err := s.c.Ledger.State().RecordBySeq(x.GetSeq())
	if err != nil {
		return err
	}
	items, err := s.Opened(original)
	maps.DeleteFunc(opened, func(n int, _ bool) bool { return n > len(x.GetOrdinals()) || !items[int(x.GetOrdinals()[n-1])] })
	return err
}

// isRendition reports whether a record has new scans or a conversion of items in the archive's custody.
func (s *Service) isRendition(rec *registrypb.Record, hidden keyring.Hidden) bool {
	id, converted := recordinfo.ConvertedItem(hidden.Fields[keyring.HiddenBatch])
	if !converted {
		return rec.GetScanOf() != nil
	}
	original, err := s.c.Ledger.State().RecordByNumber(id.Record)
	return err == nil && original.GetSeq() < rec.GetSeq() && original.GetRegistrant() == rec.GetRegistrant() &&
		original.GetTransferredAtMillis() != 0 && registry.ItemInForce(original, id.Ordinal)
}

// replacedIn returns a function that reports whether an entry of a record is a rendition that no reader gets any more.
func (s *Service) replacedIn(ctx context.Context, rec *registrypb.Record, hidden keyring.Hidden) func(item.ID) (bool, error) {
	_, converted := recordinfo.ConvertedItem(hidden.Fields[keyring.HiddenBatch])
	present := sync.OnceValues(func() (map[item.ID]bool, error) { return s.presentScans(ctx, rec.GetScanOf()) })

	return func(id item.ID) (bool, error) {
		switch {
		case converted:
			return s.c.Lists.IsReplaced(ctx, rec, id.Ordinal)
		case rec.GetScanOf() != nil: // asking for each would read the lists up to a thousand times
			all, err := present()
			return !all[id], err
		}
		return false, nil
	}
}

// presentScans returns the present renditions of those scanned items that are in force.
func (s *Service) presentScans(ctx context.Context, x *registrypb.ScanOf) (map[item.ID]bool, error) {
	original, err := s.c.Ledger.State().RecordBySeq(x.GetSeq())
	if err != nil {
		return nil, err
	}
	var ordinals []int
	for _, ordinal := range x.GetOrdinals() {
		ordinals = append(ordinals, int(ordinal))
	}

	items, err := s.c.Lists.FindCurrent(ctx, original, ordinals...)
	present := map[item.ID]bool{}
	for _, c := range items {
		for _, part := range c.Renditions.Present() {
			present[part.ID] = c.InForce()
		}
	}
	return present, err
}
