package itemlist

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/holdings/pagemerge"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Versions are the states that an item has had through corrections and new scans.
type Versions struct {
	First, Now *item.Item    // as it was registered, and as it is corrected
	Files      [][]item.File // its own, and those of each scan of the whole item that is in force. The last are the source's
	Scanned    bool
	LastScan   string // ID of the newest in force

	SourceFiles    []item.File   // its own, or those that the last take-over of an import's changes has given it
	EarlierSources [][]item.File // those before them
	ScannedByStaff bool          // it consists of other pages than these
	Pages          []item.File   // that it consists of, in reading order
	Undecided      bool          // see [Current.Merge]

	// Former is the item in the record that this one surely continues. It is nil if there is none, or its list is gone.
	Former *Versions
}

// Versions returns those of each item of a record, in order.
func (l *Lists) Versions(ctx context.Context, rec *registrypb.Record) ([]*Versions, error) {
	return l.versions(ctx, rec, map[uint64][]*Versions{})
}

// versions keeps in former those of earlier records, by their positions.
func (l *Lists) versions(ctx context.Context, rec *registrypb.Record, former map[uint64][]*Versions) (all []*Versions, _ error) {
	err := l.EachCurrent(ctx, rec, func(c *Current) error {
		all = append(all, c.versions())
		return c.Unlisted()
	})
	if err != nil || len(rec.GetContinues()) == 0 {
		return all, err
	}

	lineage := l.ledger.State().Lineage()
	for i, v := range all {
		for _, earlier := range lineage.Previous(registry.Version{Record: rec, Ordinal: i + 1}) {
			if earlier.Guessed {
				continue
			}
			seq := earlier.Record.GetSeq()
			if _, read := former[seq]; !read {
				former[seq], _ = l.versions(ctx, earlier.Record, former) // it may be purged, destroyed or lost
			}
			if earlier.Ordinal <= len(former[seq]) {
				v.Former = former[seq][earlier.Ordinal-1]
			}
		}
	}
	return all, errors.Join(lineage.Err(), ctx.Err())
}

func (c *Current) versions() *Versions {
	v := &Versions{
		First: c.Item, Now: c.Item, Files: [][]item.File{c.Item.Files}, SourceFiles: c.Item.Files,
		Pages: c.Renditions.Files(), Undecided: c.Merge == pagemerge.Undecided,
	}
	if c.Item.Correction != nil {
		v.First = c.WithoutCorrection().Item
	}

	for _, scan := range c.Renditions.Scans() {
		v.Scanned, v.LastScan = true, scan.ID.String()
		switch {
		case scan.FromSource:
			v.EarlierSources, v.SourceFiles = append(v.EarlierSources, v.SourceFiles), scan.Item.Files
			v.Files = append(v.Files, scan.Item.Files)
		case scan.Replaces() && ReadScanRow(scan.Item.Metadata).base == nil: // release 0.6 did not mark its take-overs
			v.Files = append(v.Files, scan.Item.Files)
		case scan.Replaces():
			v.Files = slices.Insert(v.Files, len(v.Files)-1, scan.Item.Files)
		}
	}
	v.ScannedByStaff = v.Scanned && !slices.Equal(v.Pages, inReadingOrder(v.SourceFiles))
	return v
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
