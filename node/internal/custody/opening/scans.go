package opening

import (
	"context"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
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
	return c.IsRendition() && (c.Of.Scan || holds(c.Of.Record, c.Of.Ordinal))
}

// isOutdated reports a rendition that no reader gets any more.
func isOutdated(c *itemlist.Current) bool {
	replaced, _ := c.Replaced() // the counter waits for a scan that cannot be read
	return c.Of != nil && (replaced || c.IsRemoval() || c.Of.Scan && !registry.ItemInForce(c.Of.Record, c.Of.Ordinal))
}
