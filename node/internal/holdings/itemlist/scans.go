package itemlist

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A new scan of an item is an item of another record. The registry links the two: the n-th item of a record with ScanOf belongs to the
// item with the n-th of those ordinals.

// Elements of a scan's metadata, and the values of [ScanModeElement].
const (
	ScanModeElement   = "扫描方式"
	ScanReasonElement = "扫描原因"
	ScanReplaces      = "重新扫描"
	ScanAdds          = "补充扫描"
)

// itemScans are those of one item, oldest first.
type itemScans struct {
	read   Renditions
	unread error
}

// scans returns by ordinal the scans in force of some items of a record, or of all. It reads nothing for items that have none.
func (l *Lists) scans(ctx context.Context, rec *registrypb.Record, ordinals ...int) (map[int]itemScans, error) {
	all := map[int]itemScans{}
	for _, seq := range rec.GetScans() {
		holder, err := l.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}

		var places []int
		scanned := holder.GetScanOf().GetOrdinals()
		for i, ordinal := range scanned {
			if registry.ItemDestroyedAt(holder, i+1) == 0 && (len(ordinals) == 0 || slices.Contains(ordinals, int(ordinal))) {
				places = append(places, i+1)
			}
		}
		if len(places) == 0 || holder.GetEnded() != nil || holder.GetDestroyedAtMillis() != 0 {
			continue
		}

		found, err := l.Find(ctx, holder, places...)
		if err != nil {
			err = fmt.Errorf("new scans of record %s: %w", rec.GetNumber(), err)
			if !errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrNotPublished) && !errors.Is(err, registry.ErrBlocked) {
				return nil, err
			}
		}

		for i, place := range places {
			ordinal := int(scanned[place-1])
			scans := all[ordinal]
			if err == nil {
				scans.read = append(scans.read, scanOf(found[i]))
			}
			if err != nil || scanOf(found[i]).Replaces { // which also replaces an unread one
				scans.unread = err
			}
			all[ordinal] = scans
		}
	}
	return all, nil
}

func scanOf(e *Entry) Rendition {
	scan := Rendition{Entry: e}
	for _, x := range e.Item.Metadata {
		switch x.Name {
		case ScanModeElement:
			scan.Replaces = x.Value == ScanReplaces
		case ScanReasonElement:
			scan.Reason = x.Value
		}
	}
	return scan
}

// ScannedItem returns the ID of the item that an item of a record is a new scan of, or "".
func ScannedItem(state *registry.State, rec *registrypb.Record, ordinal int) (string, error) {
	scanned := rec.GetScanOf().GetOrdinals()
	if ordinal < 1 || ordinal > len(scanned) {
		return "", nil
	}
	original, err := state.RecordBySeq(rec.GetScanOf().GetSeq())
	return item.ID{Record: original.GetNumber(), Ordinal: int(scanned[ordinal-1])}.String(), err
}

// IsReplaced reports whether a new scan has taken the place of an item's registered files, which may be those of an earlier scan.
func (l *Lists) IsReplaced(ctx context.Context, rec *registrypb.Record, ordinal int) (_ bool, err error) {
	own := rec.GetSeq()
	if x := rec.GetScanOf(); ordinal <= len(x.GetOrdinals()) {
		ordinal = int(x.GetOrdinals()[ordinal-1])
		if rec, err = l.ledger.State().RecordBySeq(x.GetSeq()); err != nil {
			return false, err
		}
	}

	all, err := l.scans(ctx, rec, ordinal)
	replaces := func(r Rendition) bool { return r.Replaces && r.Record.GetSeq() > own }
	return slices.ContainsFunc(all[ordinal].read, replaces), errors.Join(err, all[ordinal].unread)
}

// scannedItems are the present descriptions of the items of a record of scans, in its order. One that cannot be read any more is nil.
type scannedItems []*item.Item

func (l *Lists) scannedItems(ctx context.Context, rec *registrypb.Record) (scannedItems, error) {
	x := rec.GetScanOf()
	if x == nil {
		return nil, nil
	}
	original, err := l.ledger.State().BehindBlock(x.GetSeq()) // the scans have their own block, which ends first
	all := make(scannedItems, len(x.GetOrdinals()))
	if err != nil || storage.NotDestroyed(original) != nil {
		return all, err
	}

	var ordinals []int
	for _, ordinal := range x.GetOrdinals() {
		ordinals = append(ordinals, int(ordinal))
	}
	found, err := l.Find(ctx, original, ordinals...)
	if errors.Is(err, rpc.ErrLost) {
		return all, l.closeIfCorrected(original, ordinals, all)
	}
	for i, e := range found {
		all[i] = e.Item
	}
	return all, err
}

// closeIfCorrected stands in for those items of a lost list that a correction has closed, since nobody knows any more how far.
func (l *Lists) closeIfCorrected(original *registrypb.Record, ordinals []int, all scannedItems) error {
	lists, err := l.ledger.State().CorrectionsOf(original.GetSeq())
	for i, ordinal := range ordinals {
		if slices.ContainsFunc(lists, func(list *registrypb.Corrections) bool { return hasOrdinal(list.GetClosed(), ordinal) }) {
			all[i] = &item.Item{Title: item.ID{Record: original.GetNumber(), Ordinal: ordinal}.String(), TradeSecret: true, Restricted: true}
		}
	}
	return err
}

// describe gives a scan the fields and labels of its item. The archival code stays the item's alone.
func (all scannedItems) describe(scan *item.Item, ordinal int) *item.Item {
	if ordinal > len(all) || all[ordinal-1] == nil {
		return scan
	}
	it := Described(all[ordinal-1])
	it.Title, it.Code, it.Metadata, it.Files = it.Title+"（新扫描件）", "", scan.Metadata, scan.Files
	return it
}
