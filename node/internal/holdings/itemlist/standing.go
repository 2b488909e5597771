package itemlist

import (
	"context"
	"maps"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Now is what has become of a registered item, through its later versions and its scans.
type Now struct {
	Standing recordinfo.Standing

	changed bool        // its files may not be the registered ones any more
	files   []item.File // the present ones, if it has changed
	unread  error       // why these are not known
}

// Now reads a list only if the item has a later version or may have a new scan.
func (l *Lists) Now(ctx context.Context, rec *registrypb.Record, ordinal int) (Now, error) {
	lineage := l.ledger.State().Lineage()
	v := registry.Version{Record: rec, Ordinal: ordinal}
	if present, spared, err := l.ledger.State().Spared(v); err != nil {
		return Now{}, err
	} else if spared {
		return l.nowOfSpared(ctx, present)
	}

	now, newest := Now{Standing: recordinfo.ItemStanding(rec, ordinal)}, lineage.Newest(v)
	if now.Standing.Gone() || now.Standing.Withheld() {
		return now, nil
	}

	if newest.Record != rec {
		now.Standing, now.changed = throughVersions(now.Standing, lineage.Later(v), newest)
	}
	isScanned := func(s registry.Scans) bool { return slices.Contains(s.Items, newest.Ordinal) }
	mayHaveScan := rec.GetScanOf() != nil || slices.ContainsFunc(lineage.Scans(newest.Record), isScanned)
	if err := lineage.Err(); err != nil || !now.changed && !mayHaveScan {
		return now, err
	}

	now.changed = true
	found, err := l.FindCurrent(ctx, newest.Record, newest.Ordinal)
	if now.unread = err; err != nil {
		return now, ctx.Err()
	}
	c := found[0]
	_, now.unread = c.Replaced()
	now.files = c.presentFiles()
	change, changed, err := l.scanChange(c)
	if changed {
		now.Standing = append(now.Standing, change)
	}
	return now, err
}

// presentFiles returns those that an item consists of, or those of a scan or a conversion that still count.
func (c *Current) presentFiles() []item.File {
	replaced, _ := c.siblings.replacedIn(c.Entry)
	if len(replaced) == 0 || c.Renditions[0].Replaced {
		return c.Description.Files
	}
	return slices.DeleteFunc(slices.Clone(c.Description.Files), func(f item.File) bool { return slices.Contains(replaced, f) })
}

// throughVersions returns the standing of an item that has later versions, and whether one of them has other files.
func throughVersions(own recordinfo.Standing, later []registry.Version, newest registry.Version) (_ recordinfo.Standing, changed bool) {
	changed = slices.ContainsFunc(later, func(v registry.Version) bool { return !v.Guessed && !v.Link.GetSameFiles() })
	last := recordinfo.ItemStanding(newest.Record, newest.Ordinal)
	if last.Withheld() { // nobody is told of that
		return own, changed
	}

	id := item.ID{Record: newest.Record.GetNumber(), Ordinal: newest.Ordinal}
	step := recordinfo.Change{Reason: recordinfo.Continued, AtMillis: newest.Record.GetRegisteredAtMillis(), Detail: id.String()}
	if changed || !last.InForce() {
		step.Reason = recordinfo.Amended
	}
	return append(recordinfo.Standing{step}, last...), changed
}

// scanChange returns what new scans have done to an item, if anything.
func (l *Lists) scanChange(c *Current) (_ recordinfo.Change, changed bool, _ error) {
	if replaced, _ := c.HasReplaced(); replaced {
		id := c.Replacement()
		rec, err := l.ledger.State().RecordByNumber(id.Record)
		return recordinfo.Change{Reason: recordinfo.Rescanned, AtMillis: rec.GetRegisteredAtMillis(), Detail: id.String()}, true, err
	}

	scans := c.Renditions.Scans()
	if len(scans) == 0 {
		return recordinfo.Change{}, false, nil
	}
	last := scans[len(scans)-1]
	return recordinfo.Change{Reason: recordinfo.ScanAdded, AtMillis: last.Record.GetRegisteredAtMillis(), Detail: last.ID.String()}, true, nil
}

// HasFile reports whether a file is among the item's present ones. registered says whether it was registered with it.
func (n Now) HasFile(file digest.Digest, registered bool) (bool, error) {
	if !n.changed {
		return registered, nil
	}
	return HasFile(n.files, file), n.unread
}

// HasFile reports whether one of some files has a digest.
func HasFile(files []item.File, file digest.Digest) bool {
	return slices.ContainsFunc(files, func(f item.File) bool { return f.SHA256 == file.Hex() || f.SM3 == file.Hex() })
}

// FileStanding is what has become of a registered file, by one of the items that have it.
type FileStanding struct {
	Item  item.ID
	Ended recordinfo.Change // its reason is [recordinfo.InForce] if nothing has ended it
}

// FileStandings returns by digest in hex those of a record's files that stand otherwise than the record: destroyed or replaced in one that
// is in force, or still in force in one that has ended. A file that several items have counts while one of them does.
func (l *Lists) FileStandings(ctx context.Context, rec *registrypb.Record) (map[string]FileStanding, error) {
	lineage := l.ledger.State().Lineage()
	whole := recordinfo.StandingOf(rec)
	mayDiffer := len(registry.RemainingItems(rec)) > 0 || whole.InForce() && (len(whole) > 0 || rec.GetScanOf() != nil || len(lineage.Scans(rec)) > 0)
	if err := lineage.Err(); err != nil || !mayDiffer || whole.Gone() {
		return nil, err
	}

	all := map[string]FileStanding{}
	err := l.EachCurrent(ctx, rec, func(c *Current) error {
		if c.Item.Accompanying {
			return nil
		}
		change, _, err := l.scanChange(c)
		standing, present := recordinfo.ItemStanding(rec, c.ID.Ordinal), c.presentFiles()

		for _, f := range c.Item.Files {
			x := FileStanding{c.ID, standing.Decisive()}
			isPresent := slices.ContainsFunc(present, func(now item.File) bool { return now.SHA256 == f.SHA256 })
			if standing.InForce() && change.Reason == recordinfo.Rescanned && !isPresent {
				x.Ended = change
			}
			if other, known := all[f.SHA256]; !known || other.Ended.Reason != recordinfo.InForce {
				all[f.SHA256], all[f.SM3] = x, x
			}
		}
		return err
	})

	maps.DeleteFunc(all, func(_ string, x FileStanding) bool { return (x.Ended.Reason == recordinfo.InForce) == whole.InForce() })
	return all, err
}
