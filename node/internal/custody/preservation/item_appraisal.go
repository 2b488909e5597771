package preservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"dengbei/chunkstore/removal"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// appraisedItems holds the verdicts of a report that name items to these items, and returns them in the order that the registry wants.
func (s *Service) appraisedItems(ctx context.Context, report *appraisal.Report) (all []*registrypb.AppraisedItems, err error) {
	byRecord := map[string]map[int][]uint32{} // ordinals by verdict
	for _, v := range report.Items {
		for _, ordinal := range v.Ordinals() {
			if byRecord[v.Number] == nil {
				byRecord[v.Number] = map[int][]uint32{}
			}
			byRecord[v.Number][v.KeepUntil] = append(byRecord[v.Number][v.KeepUntil], uint32(ordinal))
		}
	}
	for _, number := range slices.Sorted(maps.Keys(byRecord)) {
		verdicts, err := s.appraisedItemsOf(ctx, number, byRecord[number])
		if err != nil {
			return nil, err
		}
		all = append(all, verdicts...)
	}
	slices.SortFunc(all, byRecordAndTerm)
	return all, nil
}

func byRecordAndTerm(x, y *registrypb.AppraisedItems) int {
	return cmp.Or(cmp.Compare(x.GetSeq(), y.GetSeq()), cmp.Compare(x.GetKeepUntilMillis(), y.GetKeepUntilMillis()))
}

func (s *Service) appraisedItemsOf(ctx context.Context, number string, byVerdict map[int][]uint32) (all []*registrypb.AppraisedItems, err error) {
	rec, err := s.ownRecord(number)
	if err != nil {
		return nil, err
	}
	if err := notScans(rec); err != nil {
		return nil, err
	}
	if rec.GetSeries() != "" {
		return nil, fmt.Errorf("record %s is a version of a series, and is appraised as a whole: %w", number, rpc.ErrInvalid)
	}
	items, err := s.itemsOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	root, err := s.ledger.State().ItemRootOf(rec.GetSeq())
	if err != nil {
		return nil, err
	}
	for _, verdict := range slices.Sorted(maps.Keys(byVerdict)) {
		x := &registrypb.AppraisedItems{Seq: rec.GetSeq(), Root: root.GetSeq(), Ordinals: slices.Sorted(slices.Values(byVerdict[verdict]))}
		named, err := items.named(rec, x.GetOrdinals())
		if err != nil {
			return nil, err
		}
		switch verdict {
		case appraisal.Permanent:
			x.KeepUntilMillis = registry.KeptForEver
		case appraisal.Destroy:
			err = s.itemsMayGo(ctx, rec, items, x.GetOrdinals())
		default:
			x.KeepUntilMillis = registry.EndOfYear(verdict).UnixMilli()
			err = itemsMayEnd(named, verdict)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, x)
	}
	return all, nil
}

// named returns the items with some ordinals, if the record still has each.
func (items keptItems) named(rec *registrypb.Record, ordinals []uint32) (named []*keptItem, err error) {
	for _, ordinal := range ordinals {
		id := item.ID{Record: rec.GetNumber(), Ordinal: int(ordinal)}
		if id.Ordinal > len(items) || items[ordinal-1].Accompanying {
			return nil, fmt.Errorf("item %s: %w", id, rpc.ErrNotFound)
		}
		if items[ordinal-1].destroyed {
			return nil, fmt.Errorf("item %s: %w", id, registry.ErrItemDestroyed)
		}
		named = append(named, &items[ordinal-1])
	}
	return named, nil
}

// itemsMayEnd is [Service.mayEnd] for items.
func itemsMayEnd(items []*keptItem, year int) error {
	end := registry.EndOfYear(year)
	for _, x := range items {
		until := x.end
		if until == unknownEnd {
			until = x.least
		}
		switch {
		case !end.After(time.Now()):
			return fmt.Errorf("item %s is to be kept until %d, which is over: %w", x.id, year, rpc.ErrInvalid)
		case until == never:
			return fmt.Errorf("item %s is kept for ever (永久), and gets no other term: %w", x.id, rpc.ErrState)
		case end.UnixMilli() < until.millis():
			return fmt.Errorf("item %s is kept until %s, and no term is cut short: %w", x.id, registry.FormatTime(until.millis()), rpc.ErrState)
		}
	}
	return nil
}

// itemsMayGo is [Service.mayGo] for items. Each must lose a file, or the certificate of destruction would say what is not so.
func (s *Service) itemsMayGo(ctx context.Context, rec *registrypb.Record, items keptItems, ordinals []uint32) error {
	if rec.GetScanOf() != nil {
		return s.scansMayGo(rec)
	}
	named, err := items.named(rec, ordinals)
	if err != nil {
		return err
	}
	staying := items.staying(among(ordinals))
	for _, x := range named {
		if err := x.mayGo(staying); err != nil {
			return err
		}
	}

	if slices.ContainsFunc(named, s.keptAsOriginals(ctx, rec)) {
		return s.records.KeptAsOriginal(rec)
	}
	return nil
}

// mayGo returns why an item has to stay, by its term and its files.
func (x *keptItem) mayGo(staying stayingFiles) error {
	switch {
	case x.end == unknownEnd:
		return fmt.Errorf("item %s has no retention term: give it one first, in an appraisal: %w", x.id, rpc.ErrState)
	case x.end == never:
		return fmt.Errorf("item %s is kept for ever (永久), and is never destroyed: %w", x.id, rpc.ErrState)
	case !x.end.before(time.Now()):
		return fmt.Errorf("item %s: its retention term ends on %s, and nothing is destroyed before: %w", x.id, registry.FormatTime(x.end.millis()), rpc.ErrState)
	case x.scanOnly:
	case len(x.Files) == 0:
		return message.New("item_disposal.entry_stays", "item", x.id.String()).Wrap(rpc.ErrState)
	case staying.count(x) == len(x.Files):
		return message.New("item_disposal.file_stays", "item", x.id.String(), "path", storedFile(x.Files[0])).Wrap(rpc.ErrState)
	}
	return nil
}

// itemsToRelease returns the verdicts of an appraisal under which items can be destroyed now, and how many more a hold stops.
func (s *Service) itemsToRelease(a *registrypb.Appraisal) (free []*registrypb.AppraisedItems, held int, err error) {
	for _, x := range a.GetItems() {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		switch {
		case err != nil:
			return nil, 0, err
		case len(registry.ItemsToDestroy(rec, x)) == 0:
		case s.isHeldIn(a, rec, registry.ItemsToDestroy(rec, x)...):
			held++
		default:
			free = append(free, x)
		}
	}
	return free, held, nil
}

// itemCut is what leaves the bag of a record that loses items.
type itemCut struct {
	record *registrypb.Record
	paths  []string // in snapshots
	note   removal.Note

	digests []string // of the files whose recognised text goes

	destroyedAtMillis int64 // if the cut is made again
}

// cutItems finds out which files go with the items, and checks once more that they may.
func (d *Destruction) cutItems(ctx context.Context) error {
	s := d.Service
	d.cuts = nil
	for _, x := range d.Items {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return err
		}
		ordinals := registry.ItemsToDestroy(rec, x)
		if len(ordinals) == 0 { // by another call, meanwhile
			continue
		}
		items, err := s.itemsOf(ctx, rec)
		if err != nil {
			return err
		}
		root, err := s.ledger.State().ItemRootOf(rec.GetSeq())
		if err != nil {
			return err
		}
		if root.GetSeq() != x.GetRoot() {
			err = fmt.Errorf("the items of record %s were listed anew: %w", rec.GetNumber(), rpc.ErrState)
		} else {
			err = s.itemsMayGo(ctx, rec, items, ordinals)
		}
		if err != nil {
			return fmt.Errorf("appraisal %.6x does not hold any more; stop it, and appraise the other records again: %w", d.ID, err)
		}
		d.cuts = append(d.cuts, items.cut(rec, ordinals, d.ID))
	}
	return nil
}

func (items keptItems) cut(rec *registrypb.Record, ordinals []uint32, appraisalID []byte) itemCut {
	listed := make([]*item.Item, len(items))
	for i := range items {
		listed[i] = items[i].Item
	}
	sums := storedbag.FilesToDestroy(listed, ordinals, func(ordinal uint32) bool { return items[ordinal-1].destroyed })

	bag := snapshotpath.BagOf(rec) + "/"
	c := itemCut{record: rec, note: removal.Note{Path: bag + item.NoteName(appraisalID), Content: item.FormatNote(appraisalID, sums)}}
	for _, path := range slices.Sorted(maps.Keys(sums)) {
		c.paths = append(c.paths, bag+path)
	}

	var unneeded scantext.Unneeded
	for i := range items {
		unneeded.Add(items[i].Item, items[i].destroyed || among(ordinals)(&items[i]))
	}
	c.digests = unneeded.Files()
	return c
}

// countItems adds to a view how many items an appraisal is to destroy, and how many of them are gone. It reports whether an order can
// still take any.
func (s *Service) countItems(d *registrypb.Disposal, v *nodepb.Disposal) (left bool, _ error) {
	lineage := s.ledger.State().Lineage()
	for _, x := range d.GetAppraisal().GetItems() {
		if x.GetKeepUntilMillis() != 0 {
			continue
		}
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return false, err
		}

		left = left || len(registry.ItemsToDestroy(rec, x)) > 0
		for _, ordinal := range x.GetOrdinals() {
			v.DestroyItems++
			if itemGoneAt(lineage, d, registry.Version{Record: rec, Ordinal: int(ordinal)}) != 0 {
				v.DestroyedItems++
			}
		}
	}
	return left, lineage.Err()
}

// itemGoneAt returns when an appraised item was destroyed, in milliseconds; 0 if it was not. What happens after an appraisal
// was stopped is no part of it.
func itemGoneAt(lineage *registry.Lineage, d *registrypb.Disposal, v registry.Version) int64 {
	at := registry.ItemDestroyedAt(v.Record, v.Ordinal)
	if at == 0 && movedTo(lineage, v) == "" {
		at = v.Record.GetDestroyedAtMillis()
	}

	if d.GetStopped() != nil && at > d.GetStoppedAtMillis() {
		return 0
	}
	return at
}

// itemViews shows the items of an appraisal. They have only their IDs for a caller who may not read their record, and once its list is gone.
func (s *Service) itemViews(ctx context.Context, d *registrypb.Disposal) (views []*nodepb.DisposedRecord, err error) {
	var rec *registrypb.Record
	var items keptItems
	lineage := s.ledger.State().Lineage()
	for _, x := range d.GetAppraisal().GetItems() {
		if rec == nil || rec.GetSeq() != x.GetSeq() {
			if rec, err = s.ledger.State().RecordBySeq(x.GetSeq()); err != nil {
				return nil, err
			}
			if items, err = s.shownItems(ctx, rec); err != nil {
				return nil, err
			}
		}
		staying, unverified, isHeld := items.staying(among(x.GetOrdinals())), s.unverifiedImport(ctx, rec), s.heldTest(rec)
		for _, ordinal := range x.GetOrdinals() {
			id := item.ID{Record: rec.GetNumber(), Ordinal: int(ordinal)}
			v := &nodepb.DisposedRecord{Number: id.String(), Registrant: rec.GetRegistrant(), KeepUntilMillis: x.GetKeepUntilMillis(), Held: isHeld(ordinal),
				UnverifiedImport: unverified}
			if x.GetKeepUntilMillis() == 0 {
				appraised := registry.Version{Record: rec, Ordinal: id.Ordinal}
				v.DestroyedAtMillis, v.MovedTo = itemGoneAt(lineage, d, appraised), movedTo(lineage, appraised)
			}
			if id.Ordinal <= len(items) {
				it := &items[ordinal-1]
				v.Title, v.Code, v.Files = clip(it.Title), clip(it.Code), uint64(len(it.Files))
				for _, f := range it.Files {
					v.SizeBytes += uint64(f.SizeBytes)
				}
				if x.GetKeepUntilMillis() == 0 {
					v.SharedFiles = uint32(staying.count(it))
				}
			}
			views = append(views, v)
		}
	}
	return views, lineage.Err()
}

// shownItems returns the items of a record if the caller may see them and they can be read. An appraisal can be stopped without them.
func (s *Service) shownItems(ctx context.Context, rec *registrypb.Record) (keptItems, error) {
	if s.records.Opener(rpc.CallerOf(ctx).Subject, rec) == nil {
		return nil, nil
	}
	items, err := s.itemsOf(ctx, rec)
	if err == nil {
		return items, nil
	}
	if ctx.Err() == nil && !errors.Is(err, registry.ErrDestroyed) {
		s.log.Warn("an appraisal is shown without the titles of its items", "number", rec.GetNumber(), "err", err)
	}
	return nil, ctx.Err()
}
