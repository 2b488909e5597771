package preservation

import (
	"context"
	"encoding/hex"
	"slices"

	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A corrected term can keep a whole record longer. A shorter one makes only its own item due.

func hasCorrectedTerm(it *item.Item) bool {
	return slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return r.Before.Retention != it.Retention || r.Before.Year != it.Year })
}

// hasShortenedTerm reports whether two officers have freed an item from the term that its record states for all its items.
func hasShortenedTerm(it *item.Item) bool {
	return slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return r.ShortensTerm })
}

// hasExtendedTerm is also true if an item may have a longer term from another version.
func (s *Service) hasExtendedTerm(rec *registrypb.Record) (bool, error) {
	if lineage := s.ledger.State().Lineage(); lineage.Inherited(rec) != 0 || lineage.Err() != nil {
		return true, lineage.Err()
	}

	h, err := s.lists.History(rec.GetSeq())
	return len(h.Extended) > 0, err
}

// lastCorrectedEnd returns the latest end among the items of a record whose terms were corrected, or 0.
func (s *Service) lastCorrectedEnd(ctx context.Context, rec *registrypb.Record) (last termEnd, _ error) {
	if extended, err := s.hasExtendedTerm(rec); err != nil || !extended || storage.NotDestroyed(rec) != nil {
		return 0, err
	}

	items, err := s.itemsOf(ctx, rec)
	for _, x := range items {
		if hasCorrectedTerm(x.Item) {
			last = max(last, x.end)
		}
	}
	return last, err
}

// BeforeCorrection stops the pending appraisals that are about some items of a record, or about all of it, and returns their IDs. It also
// has the record's terms read again. Both come first, so that a crash leaves no appraisal of an outdated description.
func (s *Service) BeforeCorrection(ctx context.Context, rec *registrypb.Record, ordinals []uint32, by string) (stopped []string, _ error) {
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	if err != nil {
		return nil, err
	}

	for _, d := range all {
		if !isPendingFor(d, rec, ordinals) {
			continue
		}
		if _, err := (DisposalsServer{Service: s}).stop(ctx, d, by, "更正著录 (corrected description) "+rec.GetNumber()); err != nil {
			return nil, err
		}
		stopped = append(stopped, hex.EncodeToString(d.GetAppraisal().GetId()))
	}
	return stopped, s.readTermsLater(ctx, rec.GetSeq())
}

// isPendingFor reports whether an appraisal has a verdict on one of the items that waits for its approval, or for its order.
func isPendingFor(d *registrypb.Disposal, rec *registrypb.Record, ordinals []uint32) bool {
	unapproved := d.GetApproval() == nil
	whole := func(x *registrypb.Appraised) bool {
		return x.GetSeq() == rec.GetSeq() && (unapproved || x.GetKeepUntilMillis() == 0)
	}
	named := func(x *registrypb.AppraisedItems) bool {
		return x.GetSeq() == rec.GetSeq() && (unapproved || len(registry.ItemsToDestroy(rec, x)) > 0) &&
			slices.ContainsFunc(x.GetOrdinals(), func(ordinal uint32) bool { return slices.Contains(ordinals, ordinal) })
	}

	a := d.GetAppraisal()
	return d.GetStopped() == nil && (slices.ContainsFunc(a.GetRecords(), whole) || slices.ContainsFunc(a.GetItems(), named))
}
