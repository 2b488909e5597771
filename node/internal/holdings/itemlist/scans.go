package itemlist

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/rpc"
	"dengbei/registry"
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

// A scan with this element and value has taken over a change in an import's source.
const ScanOriginElement, ScanFromSource = "扫描来源", "导入来源的改动"

// ScanMerged is the [ScanOriginElement] of a scan that has both such a change and pages by staff.
const ScanMerged = "导入来源的改动与经办人的扫描页合并"

// itemScans are those of one item, oldest first.
type itemScans struct {
	read   Renditions
	unread error

	passedOver []uint64 // positions of the records of earlier versions' scans that this version does without
}

// scans returns by ordinal the scans in force of some items of a record, or of all. It reads nothing for items that have none.
func (l *Lists) scans(ctx context.Context, rec *registrypb.Record, ordinals ...int) (map[int]itemScans, error) {
	all := map[int]itemScans{}
	lineage := l.ledger.State().Lineage()
	for _, x := range lineage.Scans(rec) {
		holder, scanned := x.Record, x.Items
		var places []int
		for i, ordinal := range scanned {
			if ordinal != 0 && x.Counts(i+1) && (len(ordinals) == 0 || slices.Contains(ordinals, ordinal)) {
				places = append(places, i+1)
			}
		}
		if len(places) == 0 {
			continue
		}

		found, err := l.find(ctx, holder, places...)
		if err != nil {
			err = fmt.Errorf("new scans of record %s: %w", rec.GetNumber(), err)
			if !errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrNotPublished) && !errors.Is(err, registry.ErrBlocked) {
				return nil, err
			}
		}

		for i, place := range places {
			ordinal := scanned[place-1]
			scans := all[ordinal]
			if err == nil {
				scan := scanOf(found[i])
				scan.Inherited = !x.Own
				scans.read = append(scans.read, scan)
			}
			if err != nil || scanOf(found[i]).Replaces { // which also replaces an unread one
				scans.unread = err
			}
			all[ordinal] = scans
		}
	}
	return all, lineage.Err()
}

func scanOf(e *Entry) Rendition {
	scan := Rendition{Entry: e}
	for _, x := range e.Item.Metadata {
		switch x.Name {
		case ScanModeElement:
			scan.Replaces = x.Value == ScanReplaces
		case ScanReasonElement:
			scan.Reason = x.Value
		case ScanOriginElement:
			scan.FromSource = x.Value == ScanFromSource
		case MergedWithElement:
			scan.MergedWith = parseMergedWith(x.Value, e.Item.Files)
		}
	}
	return scan
}

// replace reports whether one of the scans takes the place of the files of the record at a position.
func (s itemScans) replace(files uint64) bool {
	// A remainder keeps the place of its scans, although its own position is later.
	if at := slices.IndexFunc(s.read, func(r Rendition) bool { return r.Record.GetSeq() == files }); at >= 0 {
		return slices.ContainsFunc(s.read[at+1:], func(r Rendition) bool { return r.Replaces })
	}
	replaces := func(r Rendition) bool { return r.Replaces && r.Record.GetSeq() > files }
	return slices.Contains(s.passedOver, files) || slices.ContainsFunc(s.read, replaces)
}

// MayHaveReplacedFiles reports, without reading a list, whether [Current.Replaced] may hold for one of a record's items.
func (l *Lists) MayHaveReplacedFiles(rec *registrypb.Record) bool {
	original, err := l.Original(rec)
	lineage := l.ledger.State().Lineage()
	scanned := original.Scans || len(lineage.Scans(rec))+len(lineage.Scans(original.Record)) > 0
	return scanned || err != nil || lineage.Err() != nil
}

// ReplacedFiles reports by their full paths which of a record's files new scans have replaced for all the items that have them.
func (l *Lists) ReplacedFiles(ctx context.Context, rec *registrypb.Record) (map[string]bool, error) {
	if !l.MayHaveReplacedFiles(rec) {
		return nil, nil
	}

	files := map[string]bool{}
	err := l.EachCurrent(ctx, rec, func(c *Current) error {
		replaced, _ := c.Replaced() // an unread scan says nothing about the other items
		for _, f := range c.Item.Files {
			if forOthers, isShared := files[f.FullPath()]; !isShared || forOthers {
				files[f.FullPath()] = replaced
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}
