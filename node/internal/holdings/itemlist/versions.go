package itemlist

import (
	"context"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Versions are the states that an item has had through corrections and new scans.
type Versions struct {
	First, Now *item.Item    // as it was registered, and as it is corrected
	Files      [][]item.File // its own, then those of each scan in force that has replaced them; of a merge, the source's
	Scanned    bool
	LastScan   string // ID of the newest in force

	SourceFiles    []item.File // its own, or those that the last take-over of an import's changes has given it
	ScannedByStaff bool        // since then, or before it if that take-over has kept their pages
	Pages          []Page      // that it consists of
}

// Versions returns those of each item of a record, in order.
func (l *Lists) Versions(ctx context.Context, rec *registrypb.Record) (all []*Versions, _ error) {
	err := l.EachCurrent(ctx, rec, func(c *Current) error {
		v := &Versions{First: c.Item, Now: c.Item, Files: [][]item.File{c.Item.Files}, SourceFiles: c.SourceFiles(), Pages: c.Renditions.Pages()}
		for _, scan := range c.Renditions.Scans() {
			v.Scanned, v.LastScan, v.ScannedByStaff = true, scan.ID.String(), !scan.FromSource
			switch {
			case scan.MergedWith != nil && scan.Inherited: // this version was registered with the source's files
				v.Files = append(v.Files, c.Item.Files)
			case scan.MergedWith != nil:
				v.Files = append(v.Files, scan.MergedWith)
			case scan.Replaces:
				v.Files = append(v.Files, scan.Item.Files)
			}
		}
		if c.Item.Correction != nil {
			v.First = c.WithoutCorrection().Item
		}

		all = append(all, v)
		return c.Unlisted()
	})
	return all, err
}

// NewestFiles returns the last of Files.
func (v *Versions) NewestFiles() []item.File { return v.Files[len(v.Files)-1] }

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
