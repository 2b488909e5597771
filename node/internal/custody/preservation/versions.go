package preservation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// All versions of an item have its longest term, and none is destroyed while a later one takes something from it.

// lastVersionEnd returns the latest end that an appraisal has given to any version of a record's items, or that one has in a later record.
func (s *Service) lastVersionEnd(ctx context.Context, rec *registrypb.Record) (termEnd, error) {
	lineage := s.ledger.State().Lineage()
	last := givenEnd(registry.ItemsKeptUntil(rec))
	if len(lineage.Related(rec)) == 0 {
		return last, lineage.Err()
	}
	last = max(last, givenEnd(lineage.KeptUntil(registry.Version{Record: rec})))
	if len(rec.GetContinuedBy()) == 0 || storage.NotDestroyed(rec) != nil {
		return last, lineage.Err()
	}

	later, err := s.nextVersions(ctx, rec)
	for _, x := range later {
		last = max(last, x.end)
	}
	return last, errors.Join(err, lineage.Err())
}

// nextVersions returns by ordinal those of a record's items, with their terms. One that states no term is left out: it has the earlier one's.
func (s *Service) nextVersions(ctx context.Context, rec *registrypb.Record) (map[int]*keptItem, error) {
	next, lists := map[int]*keptItem{}, map[uint64]keptItems{}
	for _, link := range rec.GetContinuedBy() {
		later, err := s.ledger.State().BehindBlock(link.GetOther())
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(later) != nil {
			continue
		}

		if _, read := lists[later.GetSeq()]; !read {
			if lists[later.GetSeq()], err = s.itemsOf(ctx, later); err != nil {
				return nil, fmt.Errorf("terms of the later versions in record %s: %w", later.GetNumber(), err)
			}
		}
		for i := range int(link.GetCount()) {
			items, at := lists[later.GetSeq()], int(link.GetOtherFirst())+i-1
			if at < len(items) && items[at].end != unknownEnd && !items[at].destroyed {
				x := items[at]
				x.isShortened = x.isShortened && !link.GetGuessed()
				next[int(link.GetFirst())+i] = &x
			}
		}
	}
	return next, nil
}

// keepAsLater gives a record's items at least the terms of their later versions. A term that two officers have shortened there is the item's.
func (s *Service) keepAsLater(ctx context.Context, rec *registrypb.Record, items keptItems) error {
	next, err := s.nextVersions(ctx, rec)
	for i := range items {
		x, later := &items[i], next[i+1]
		if later == nil {
			continue
		}

		if later.isShortened {
			x.least, x.end, x.isShortened = later.least, later.end, true
		} else {
			x.least, x.end = max(x.least, later.end), max(x.end, later.end)
		}
	}
	return err
}

// checkVersions refuses to destroy an earlier version without a later one that takes its description or its term from it.
func (s *Service) checkVersions(doomed []*registrypb.AppraisedItems) error {
	lineage := s.ledger.State().Lineage()
	inherits := map[uint64]bool{}
	for _, x := range doomed {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return err
		}

		for _, v := range continuedOf(rec, x) {
			for _, later := range lineage.Later(v) {
				seq := later.Record.GetSeq()
				if _, known := inherits[seq]; !known {
					inherits[seq] = lineage.Inherited(later.Record) != 0
				}
				if inherits[seq] && hasContent(later) && !isAmong(doomed, later) {
					return message.New("item_disposal.later_stays", "item", nameOf(v), "later", nameOf(later)).Wrap(rpc.ErrState)
				}
			}
		}
	}
	return lineage.Err()
}

// continuedOf returns those of a record's items under a verdict that have later versions.
func continuedOf(rec *registrypb.Record, x *registrypb.AppraisedItems) (all []registry.Version) {
	for _, link := range rec.GetContinuedBy() {
		for i := range link.GetCount() {
			v := registry.Version{Record: rec, Ordinal: int(link.GetFirst() + i)}
			if isAmong([]*registrypb.AppraisedItems{x}, v) && hasContent(v) {
				all = append(all, v)
			}
		}
	}
	return all
}

func hasContent(v registry.Version) bool {
	return v.Record.GetPurgedAtMillis() == 0 && v.Record.GetDestroyedAtMillis() == 0 && registry.ItemDestroyedAt(v.Record, v.Ordinal) == 0
}

// isEarlierVersion reports whether an item has a later version that is not destroyed.
func isEarlierVersion(lineage *registry.Lineage, v registry.Version) bool {
	return slices.ContainsFunc(lineage.Later(v), hasContent)
}

// hasOnlyEarlierVersions reports whether [isEarlierVersion] holds for all that is left of a record. It is false if that cannot be read.
func (s *Service) hasOnlyEarlierVersions(ctx context.Context, seq uint64) bool {
	rec, err := s.ledger.State().RecordBySeq(seq)
	if err != nil || len(rec.GetContinuedBy()) == 0 {
		return false
	}

	lineage, only := s.ledger.State().Lineage(), true
	err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		only = only && (c.Item.Accompanying || c.Destroyed() || isEarlierVersion(lineage, c.Version()))
		return lineage.Err()
	})
	return only && err == nil
}

// doomed returns what an order destroys.
func (d *Destruction) doomed() []*registrypb.AppraisedItems {
	all := slices.Clone(d.Items)
	for _, rec := range d.Records {
		all = append(all, &registrypb.AppraisedItems{Seq: rec.GetSeq()})
	}
	return all
}
