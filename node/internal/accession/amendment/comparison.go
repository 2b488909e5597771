package amendment

import (
	"slices"

	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// The kinds of a difference. They are public: add, never rename.
const (
	kindLeftOut      = "left_out"
	kindFilesLeftOut = "files_left_out"
	kindChanged      = "changed"
	kindAdded        = "added"
)

// difference is an item that an amendment does not repeat as it was.
type difference struct {
	kind          string
	earlier       *continuity.Earlier // nil for an added item
	before, after *item.Item          // one may be nil; after is described as it will be

	guessed, destroyed bool
	kept               []item.Change // from what the amendment states to what stays
	scans              int
	filesConflict      bool
}

// needsCheck reports what an officer would not expect from the amendment alone.
func (d difference) needsCheck() bool {
	return d.guessed || d.destroyed || len(d.kept) > 0 || d.filesConflict
}

// comparison is what an amendment does to the items of a record.
type comparison struct {
	leftOut, changed, added []difference
	unchanged               int
	uncompared              bool // one of the two lists cannot be read
}

// compare counts an item as left out unless a line replaces it.
func compare(continued *continuity.Continuation) (c comparison) {
	if continued.Uncompared != nil {
		return comparison{uncompared: true}
	}

	shown, paired := map[item.ID]bool{}, map[*item.Item]bool{}
	continued.EachLine(func(stated, described *item.Item, pairs []continuity.Pair) {
		d := differenceOf(stated, described, pairs)
		paired[stated] = true
		switch best := pairs[0]; {
		case d.before == nil:
			d.kind = kindAdded
			c.added = append(c.added, d)
			return
		case !best.Replaces:
			d.kind = kindFilesLeftOut
			c.leftOut = append(c.leftOut, d)
		case len(d.files()) > 0 || len(d.fields()) > 0 || d.needsCheck():
			c.changed = append(c.changed, d)
		default:
			c.unchanged++
		}
		shown[pairs[0].ID()] = true
	})

	for _, e := range continued.Amended {
		if !shown[e.ID()] {
			c.leftOut = append(c.leftOut, difference{kind: kindLeftOut, earlier: e, before: asGiven(e)})
		}
	}
	slices.SortStableFunc(c.leftOut, func(a, b difference) int { return a.earlier.Ordinal - b.earlier.Ordinal })
	for _, it := range continued.Lines {
		if !paired[it] && !it.Accompanying {
			c.added = append(c.added, difference{kind: kindAdded, after: it})
		}
	}
	return c
}

// asGiven returns an item as it is described now, with the files that its source gave last; nil if its list is gone.
func asGiven(e *continuity.Earlier) *item.Item {
	if e.Current == nil {
		return nil
	}
	it := *e.Current.Item
	it.Files = e.Current.SourceFiles()
	return &it
}

func differenceOf(stated, described *item.Item, pairs []continuity.Pair) difference {
	best := pairs[0]
	d := difference{kind: kindChanged, earlier: best.Earlier, after: described, guessed: best.Unsure, kept: continuity.Overruled(stated, described, best)}
	if best.Best {
		d.before = asGiven(best.Earlier)
	}
	d.destroyed = slices.ContainsFunc(pairs, func(p continuity.Pair) bool { return p.Returns(stated) })

	scans, conflict := best.KeptScans(stated)
	d.scans, d.filesConflict = len(scans), conflict
	return d
}

// files returns those that are left out, then the changed or renamed ones, then the added ones.
func (d difference) files() []*nodepb.FileDifference {
	var before, after []item.File
	if d.before != nil {
		before = d.before.Files
	}
	if d.after != nil {
		after = d.after.Files
	}

	var leftOut, others []*nodepb.FileDifference
	counterparts, added := continuity.PairFiles(before, after)
	for i, f := range before {
		if j := counterparts[i]; j == continuity.Unpaired {
			leftOut = append(leftOut, &nodepb.FileDifference{Kind: kindLeftOut, Path: f.Path})
		} else if after[j].SHA256 != f.SHA256 || after[j].Path != f.Path {
			others = append(others, &nodepb.FileDifference{Kind: kindChanged, Path: after[j].Path})
		}
	}
	for _, f := range added {
		others = append(others, &nodepb.FileDifference{Kind: kindAdded, Path: f.Path})
	}
	return slices.Concat(leftOut, others)
}

// fields returns the elements in which the two descriptions differ.
func (d difference) fields() (fields []*nodepb.FieldDifference) {
	if d.before == nil || d.after == nil {
		return nil
	}
	for _, c := range itemlist.Differences(&item.Item{Metadata: itemlist.Elements(d.before)}, itemlist.Elements(d.after)) {
		fields = append(fields, &nodepb.FieldDifference{Name: c.Name, Before: c.From, After: c.To})
	}
	return fields
}
