package itemlist

import (
	"context"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Versions are the states that an item has had through corrections and new scans.
type Versions struct {
	First, Now *item.Item    // as it was registered, and as it is corrected
	Files      [][]item.File // its own, then those of each scan in force that has replaced them
	Scanned    bool
}

// Versions returns those of each item of a record, in order.
func (l *Lists) Versions(ctx context.Context, rec *registrypb.Record) (all []*Versions, _ error) {
	scans, err := l.scans(ctx, rec)
	if err != nil {
		return nil, err
	}

	err = l.EachLine(ctx, rec, func(id item.ID, it *item.Item, line []byte) (err error) {
		if err := unlessBlocked(scans[id.Ordinal].unread); err != nil {
			return err
		}

		v := &Versions{First: it, Now: it, Files: [][]item.File{it.Files}}
		for _, scan := range scans[id.Ordinal].read {
			if v.Scanned = true; scan.Replaces {
				v.Files = append(v.Files, scan.Item.Files)
			}
		}
		if all = append(all, v); it.Correction != nil {
			v.First, err = parse(rec, line)
		}
		return err
	})
	return all, err
}

// IsRevised reports whether there is more than the first.
func (v *Versions) IsRevised() bool { return v.Now != v.First || v.Scanned }

// Descriptions returns the fields that the item has had, the present ones first.
func (v *Versions) Descriptions() []*item.Item {
	all := []*item.Item{v.Now, v.First}
	for _, r := range v.Now.Revisions() {
		all = append(all, r.Before)
	}
	return all
}
