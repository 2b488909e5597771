package itemlist

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A new scan of an item is an item of another record. The registry links the two: the n-th item of a record with ScanOf belongs to the
// item with the n-th of those ordinals.

// itemScans are those of one item, oldest first.
type itemScans struct {
	read   Renditions
	unread error

	converted []string // for a conversion of the item: see [Lists.ConvertedFrom]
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
			var scan Rendition
			if err == nil {
				scan = Rendition{Entry: found[i], ScanRow: ReadScanRow(found[i].Item.Metadata), Inherited: !x.Own}
				if scan.Inherited && scan.lacksBase() {
					scan.base = l.registeredKeys(ctx, holder, place)
				}
				scans.read = append(scans.read, scan)
			}
			if err != nil || scan.Replaces() { // which also replaces an unread one
				scans.unread = err
			}
			all[ordinal] = scans
		}
	}
	return all, errors.Join(lineage.Err(), ctx.Err())
}

// registeredKeys returns those of the version that a scan was made for. If its list is gone there are none, and the scan then hides
// all files of a later version.
func (l *Lists) registeredKeys(ctx context.Context, scans *registrypb.Record, place int) []string {
	x := scans.GetScanOf()
	rec, err := l.ledger.State().BehindBlock(x.GetSeq())
	if err != nil {
		return nil
	}
	found, err := l.find(ctx, rec, int(x.GetOrdinals()[place-1]))
	if err != nil {
		return nil
	}
	return keysOf(inReadingOrder(found[0].Item.Files))
}

// replacedIn returns the files of a scan or a conversion that its item no longer consists of, and whether these are all.
func (s itemScans) replacedIn(e *Entry) (files []item.File, all bool) {
	if e.Of != nil && e.Of.later.hasOtherFiles {
		return e.Item.Files, true
	}
	if len(s.read) == 0 {
		return nil, false
	}

	hasFiles := func(r Rendition) bool { return r.Record.GetSeq() == e.Of.files }
	renditions, _ := arrange(&Entry{Item: &item.Item{Files: e.Of.itemFiles}, Record: e.Of.Record}, s.read)
	switch at := slices.IndexFunc(renditions, hasFiles); {
	case at >= 0 && e.Of.Scan:
		return renditions[at].ReplacedFiles(), renditions[at].Replaced
	case at >= 0: // nobody knows which files of a conversion have a replaced page
		all = renditions[at].outdates(s.converted)
	default:
		replaces := func(r Rendition) bool { return r.Replaces() && r.Record.GetSeq() > e.Of.files }
		all = slices.ContainsFunc(s.read, hasFiles) || slices.ContainsFunc(s.read, replaces)
	}

	if !all {
		return nil, false
	}
	return e.Item.Files, true
}

// MayHaveReplacedFiles reports, without reading a list, whether [Current.Replaced] may hold for one of a record's items.
func (l *Lists) MayHaveReplacedFiles(rec *registrypb.Record) bool {
	original, err := l.Original(rec)
	lineage := l.ledger.State().Lineage()
	scanned := original.Scans || len(lineage.Scans(rec))+len(lineage.Scans(original.Record)) > 0
	return scanned || len(original.Record.GetContinuedBy()) > 0 || err != nil || lineage.Err() != nil
}

// ReplacedFiles reports by their full paths which of a record's files new scans have replaced for all the items that have them.
func (l *Lists) ReplacedFiles(ctx context.Context, rec *registrypb.Record) (map[string]bool, error) {
	if !l.MayHaveReplacedFiles(rec) {
		return nil, nil
	}

	files := map[string]bool{}
	err := l.EachCurrent(ctx, rec, func(c *Current) error {
		replaced := c.ReplacedFiles() // an unread scan says nothing about the other items
		for _, f := range c.Item.Files {
			if forOthers, isShared := files[f.FullPath()]; !isShared || forOthers {
				files[f.FullPath()] = slices.Contains(replaced, f)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}
