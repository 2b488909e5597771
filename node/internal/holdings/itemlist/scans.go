package itemlist

import (
	"context"
	"fmt"
	"slices"

	"dengbei/node/internal/store/storage"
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

// Scan is a new scan of an item. Its files are in the payload of its own record.
type Scan struct {
	*Entry
	Replaces bool // it takes the place of all earlier files, and else follows them
	Reason   string
}

// Scans are those of one item, oldest first.
type Scans []Scan

// Current returns what an item consists of with these scans, in order: itself or the newest scan that replaces it, and those added since.
func (scans Scans) Current(original *Entry) []*Entry {
	parts := []*Entry{original}
	for _, scan := range scans {
		if scan.Replaces {
			parts = nil
		}
		parts = append(parts, scan.Entry)
	}
	return parts
}

// Scans returns by ordinal the scans in force of some items of a record, or of all. It reads nothing for items that have none, and it
// checks no rights: a scan may be withheld, or not opened, although its item is neither.
func (l *Lists) Scans(ctx context.Context, rec *registrypb.Record, ordinals ...int) (map[int]Scans, error) {
	all := map[int]Scans{}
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
		if len(places) == 0 || holder.GetEnded() != nil || storage.NotDestroyed(holder) != nil {
			continue
		}

		found, err := l.Find(ctx, holder, places...)
		if err != nil {
			return nil, fmt.Errorf("new scans of record %s: %w", rec.GetNumber(), err)
		}
		for _, e := range found {
			ordinal := int(scanned[e.ID.Ordinal-1])
			all[ordinal] = append(all[ordinal], scanOf(e))
		}
	}
	return all, nil
}

func scanOf(e *Entry) Scan {
	scan := Scan{Entry: e}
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
