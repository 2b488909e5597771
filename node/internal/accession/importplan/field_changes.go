package importplan

import (
	"slices"
	"strings"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// fieldOriginal has HEADING=VALUE for each cell of a row whose value was mapped.
const fieldOriginal = "原表取值"

// hasColumn reports whether a row's table has one for an element.
func (d *draft) hasColumn(element string) bool {
	for _, c := range d.sheet.Entry(int(d.entry)).Columns {
		if c.Element == element {
			return true
		}
	}
	return false
}

// states reports whether a row says anything about an element of its item, if only by an empty cell.
func (d *draft) states(name string, v *itemlist.Versions) bool {
	switch {
	case name == item.DigitisationElement: // a scan does not take it from the description
		return !v.Scanned
	case name == item.SharedPagesElement, d.hasColumn(name), d.value(name) != "":
		return true
	}

	value := joinedValue(d.metadata, name)
	if value == "" || value != joinedValue(d.metadata, volumePrefix+name) {
		return value != ""
	}

	// What a volume says does not replace an item's own value.
	first := elementsOf(v.First)
	return joinedValue(first, name) == joinedValue(first, volumePrefix+name) || joinedValue(elementsOf(v.Now), name) == ""
}

// merged returns the elements of a row, and those of its item about which it says nothing.
func (d *draft) merged(v *itemlist.Versions) []intake.Element {
	all := slices.DeleteFunc(slices.Clone(d.metadata), func(e intake.Element) bool { return !d.states(e.Name, v) })
	for _, e := range elementsOf(v.Now) {
		stated := d.states(e.Name, v)
		if heading, _, _ := strings.Cut(e.Value, "="); e.Name == fieldOriginal && !d.hasColumn(e.Name) {
			stated = d.sheet.hasHeading(heading) || slices.Contains(all, e)
		}
		if !stated {
			all = append(all, e)
		}
	}
	return all
}

// joinedValue shows the values of an element as the history of corrections does.
func joinedValue(metadata []intake.Element, name string) string {
	var values []string
	for _, e := range metadata {
		if e.Name == name {
			values = append(values, e.Value)
		}
	}
	return strings.Join(values, "；")
}

// fieldChanges returns the elements in which some metadata differ from an item's present ones.
func fieldChanges(v *itemlist.Versions, metadata []intake.Element) (changes []*nodepb.ImportFieldChange) {
	present := elementsOf(v.Now)
	from, to, seen := valuesByName(present), valuesByName(metadata), map[string]bool{}
	for _, e := range slices.Concat(metadata, present) {
		if seen[e.Name] || from[e.Name] == to[e.Name] {
			continue
		}
		seen[e.Name] = true

		c := &nodepb.ImportFieldChange{Name: e.Name, From: joinedValue(present, e.Name), To: joinedValue(metadata, e.Name)}
		if c.From != c.To { // a correction by hand makes one value of several
			c.Corrected, c.Earlier = historyOf(v, c.Name, c.To)
			changes = append(changes, c)
		}
	}
	return changes
}

// historyOf reports whether an element of an item was corrected, and whether it had some value before, also in an earlier version.
func historyOf(v *itemlist.Versions, name, value string) (corrected, had bool) {
	for _, r := range v.Now.Revisions() {
		for _, c := range r.Changes {
			if c.Name == name {
				corrected, had = true, had || c.From == value
			}
		}
	}
	had = had || joinedValue(elementsOf(v.First), name) == value

	if v.Former != nil && !had {
		_, had = historyOf(v.Former, name, value)
		had = had || joinedValue(elementsOf(v.Former.Now), name) == value
	}
	return corrected, had
}

// changeOf compares an item's description with some metadata.
func changeOf(id item.ID, v *itemlist.Versions, metadata []intake.Element) *nodepb.ImportChange {
	ofSource, ofStaff := splitFields(v, fieldChanges(v, metadata))
	taken := Change{Fields: ofSource}
	for _, e := range metadata {
		taken.Elements = append(taken.Elements, item.Element(e))
	}
	onlyNew := Change{Fields: slices.DeleteFunc(slices.Clone(ofSource), (*nodepb.ImportFieldChange).GetEarlier), Elements: taken.Elements}
	shortensTerm := func(c Change) bool {
		return itemlist.MayEndEarlier(itemlist.Redescribe(nil, v.Now, c.AppliedTo(v.Now.Metadata)), itemlist.LastKnown(v.Now))
	}

	// The list shows the source's value of a kept field too, so the source's label protects it.
	stated := itemlist.Redescribe(nil, v.Now, taken.Elements)
	return &nodepb.ImportChange{
		Item: id.String(), Fields: ofSource, Kept: ofStaff, ShortensTerm: shortensTerm(taken), OnlyNewShortensTerm: new(shortensTerm(onlyNew)),
		LastScan: v.LastScan, ScannedByStaff: v.ScannedByStaff, Corrections: uint32(len(v.Now.Revisions())),
		TradeSecret: v.Now.TradeSecret || stated.TradeSecret,
	}
}
