package amendment

import (
	"math"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// The kinds of a difference. They are public: add, never rename.
const (
	kindLeftOut      = "left_out"
	kindFilesLeftOut = "files_left_out"
	kindChanged      = "changed"
	kindAdded        = "added"
)

// listing is the items of a record, without accompanying files and destroyed items.
type listing struct {
	items    []*item.Item
	ordinals []int
}

// difference is an item that an amendment does not repeat as it was.
type difference struct {
	kind          string
	ordinal       int        // in the amended record; 0 for an added item
	before, after *item.Item // one may be nil
}

// comparison is what an amendment does to the items of a record.
type comparison struct {
	leftOut, changed, added []difference
	unchanged               int
	uncompared              bool // one of the two lists cannot be read
}

// compare counts an item as left out unless the amendment has a counterpart of it and of each of its files.
func compare(before listing, after []*item.Item) (c comparison) {
	counterparts, added := pair(before.items, after, itemRules())
	for i, it := range before.items {
		d := difference{kind: kindLeftOut, ordinal: before.ordinals[i], before: it}
		if counterparts[i] == unpaired {
			c.leftOut = append(c.leftOut, d)
			continue
		}

		d.after = after[counterparts[i]]
		switch files := d.files(); {
		case len(files) > 0 && files[0].GetKind() == kindLeftOut:
			d.kind = kindFilesLeftOut
			c.leftOut = append(c.leftOut, d)
		case len(files) > 0 || len(d.fields()) > 0:
			d.kind = kindChanged
			c.changed = append(c.changed, d)
		default:
			c.unchanged++
		}
	}

	for _, it := range added {
		c.added = append(c.added, difference{kind: kindAdded, after: it})
	}
	return c
}

// staying returns the items that stay in force in the amended record.
func (c comparison) staying() []*registrypb.ItemRange {
	if c.uncompared {
		return allItems()
	}
	ordinals := make([]int, len(c.leftOut))
	for i, d := range c.leftOut {
		ordinals[i] = d.ordinal
	}
	return rangesOf(ordinals)
}

func allItems() []*registrypb.ItemRange {
	return []*registrypb.ItemRange{{First: 1, Last: math.MaxUint32}}
}

// rangesOf takes ascending ordinals.
func rangesOf(ordinals []int) (ranges []*registrypb.ItemRange) {
	for _, ordinal := range ordinals {
		if n := len(ranges); n > 0 && uint32(ordinal)-ranges[n-1].GetLast() <= 1 {
			ranges[n-1].Last = uint32(ordinal)
		} else {
			ranges = append(ranges, &registrypb.ItemRange{First: uint32(ordinal), Last: uint32(ordinal)})
		}
	}
	return ranges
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
	counterparts, added := pair(before, after, fileRules())
	for i, f := range before {
		if j := counterparts[i]; j == unpaired {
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
	before, after := itemlist.Elements(d.before), itemlist.Elements(d.after)
	counterparts, added := pair(before, after, []rule[item.Element]{{key: func(e item.Element) string { return e.Name }}})

	for i, e := range before {
		value := ""
		if j := counterparts[i]; j != unpaired {
			value = after[j].Value
		}
		if value != e.Value {
			fields = append(fields, &nodepb.FieldDifference{Name: e.Name, Before: e.Value, After: value})
		}
	}
	for _, e := range added {
		fields = append(fields, &nodepb.FieldDifference{Name: e.Name, After: e.Value})
	}
	return fields
}
