package opening

import (
	"context"
	"errors"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A new scan is reviewed like an item, since it may show what the old one did not. It counts as opened only while its item is opened too,
// and it has no line in the catalogue or in the counts. Nor has a conversion whose item the archive holds.

// reviewable returns [Service.holdings] with the records of their new scans, each after its items' record and with that one's opinion.
func (s *Service) reviewable(ctx context.Context) (all []held, _ error) {
	holdings, err := s.holdings(ctx)
	if err != nil {
		return nil, err
	}

	state := s.c.Ledger.State()
	seen := map[uint64]bool{}
	for _, h := range holdings {
		rec, err := state.RecordBySeq(h.GetSeq())
		if err != nil {
			return nil, err
		}
		if all = append(all, h); !registry.MayHaveItemsInForce(rec) {
			continue
		}

		lineage := state.Lineage()
		for _, scans := range lineage.Scans(rec) {
			if !seen[scans.Record.GetSeq()] {
				seen[scans.Record.GetSeq()], all = true, append(all, heldAlone(scans.Record, h.GetOpening()))
			}
		}
		if err := lineage.Err(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// survivingConversions returns the centre's conversions of those items of some records that were destroyed. Each is an item of its own.
func (s *Service) survivingConversions(ctx context.Context, records []held) (all []held, _ error) {
	state := s.c.Ledger.State()
	for _, h := range records {
		rec, err := state.RecordBySeq(h.GetSeq())
		if err != nil {
			return nil, err
		}
		if rec.GetDestroyedAtMillis() == 0 && len(rec.GetItemVerdicts()) == 0 {
			continue
		}

		conversions, err := s.c.Records.ConversionRecords(ctx, rec)
		if err != nil && !errors.Is(err, registry.ErrRebuilding) { // no review waits for the catalogue
			return nil, err
		}
		lineage := state.Lineage()
		for _, conversion := range conversions {
			o, err := s.c.Lists.Original(conversion)
			if err != nil {
				return nil, err
			}
			if o.Converted != 0 && lineage.DestroyedAt(registry.Version{Record: o.Record, Ordinal: o.Ordinal(1)}) != 0 {
				all = append(all, heldAlone(conversion, h.GetOpening()))
			}
		}
		if err := lineage.Err(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// followItems ends the opening of those renditions in a record whose items are not opened. If an item is kept closed, its renditions are too.
func (s *Service) followItems(ctx context.Context, rec *registrypb.Record, last map[int]*decision) error {
	if len(last) == 0 {
		return nil
	}
	o, err := s.c.Lists.Original(rec)
	if err != nil || o.Record == nil || o.ByUnit || !o.Scans && !holds(o.Record, o.Ordinal(1)) {
		return err
	}

	for _, part := range o.Parts() {
		original, err := s.c.Ledger.State().RecordBySeq(part.Record.GetSeq()) // with its block
		if err != nil {
			return err
		}
		items, err := s.decisionsInForce(ctx, original)
		if err != nil {
			return err
		}

		for n, own := range last {
			if own.State != stateOpened || o.For(n).Record != part.Record {
				continue
			}
			if ofItem := items[part.Ordinal(n)]; ofItem == nil {
				delete(last, n)
			} else if ofItem.State != stateOpened {
				last[n] = ofItem
			}
		}
	}
	return nil
}

// holds reports whether an item was transferred, and is in force.
func holds(rec *registrypb.Record, ordinal int) bool {
	return rec.GetTransferredAtMillis() != 0 && registry.ItemInForce(rec, ordinal)
}

// isRendition reports a new scan, or a conversion of an item in the archive's custody.
func isRendition(c *itemlist.Current) bool {
	return c.IsRendition() && (c.Of.Scan || holds(c.Of.Newest().Record, c.Of.Newest().Ordinal))
}

// isOutdated reports a rendition that no reader gets any more.
func isOutdated(c *itemlist.Current) bool {
	replaced, _ := c.Replaced() // the counter waits for a scan that cannot be read
	return c.Of != nil && (replaced || c.IsRemoval() || c.Of.Scan && !registry.ItemInForce(c.Of.Record, c.Of.Ordinal))
}
