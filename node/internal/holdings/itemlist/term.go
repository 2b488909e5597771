package itemlist

import (
	"slices"
	"strconv"

	"dengbei/registry"
	"dengbei/registry/item"
)

// AppraisedUntil returns the end of the longest term that an appraisal has given to any version of an item, to its record, or to the
// item that it is a rendition of. It is 0 if there is none, and may be [registry.KeptForEver].
func (c *Current) AppraisedUntil() (millis int64) { return c.appraisedUntil }

func appraisedUntil(lineage *registry.Lineage, e *Entry) int64 {
	given := []int64{lineage.KeptUntil(e.Version())}
	if e.Of != nil && e.Of.Ordinal != 0 {
		given = append(given, lineage.KeptUntil(registry.Version{Record: e.Of.Record, Ordinal: e.Of.Ordinal}))
	}
	if slices.Contains(given, registry.KeptForEver) {
		return registry.KeptForEver
	}
	return slices.Max(given)
}

// describeTerm puts an appraised term into a description, where it is longer than the stated one. Without a year of the item, only 永久
// can be said that way.
func (c *Current) describeTerm(it *item.Item) {
	var term, text string
	switch until := c.AppraisedUntil(); {
	case until == registry.KeptForEver:
		term, text = item.Permanent, "永久"
	case until != 0 && it.Year != 0:
		term = strconv.Itoa(registry.Year(until-1) - it.Year)
		text = term + "年"
	}

	_, notYears := strconv.Atoi(it.Retention)
	if term == "" || it.Retention == item.Permanent || notYears == nil && !isLonger(term, it.Retention) {
		return
	}
	it.Retention, it.Metadata = term, slices.Clone(it.Metadata)
	for i, e := range it.Metadata {
		if e.Name == "保管期限" {
			it.Metadata[i].Value = text
		}
	}
}

// isLonger is false for terms that cannot be compared, such as 长期 and 30 years.
func isLonger(term, than string) bool {
	years, err := strconv.Atoi(term)
	other, errOther := strconv.Atoi(than)
	return term == item.Permanent || err == nil && errOther == nil && years > other
}

// MayEndEarlier reports whether the retention term of a may end before that of b. An appraisal can give any end to one that has none.
func MayEndEarlier(a, b *item.Item) bool {
	if a.Retention == item.Permanent || a.Retention == b.Retention && a.Year == b.Year {
		return false
	}
	yearsA, errA := strconv.Atoi(a.Retention)
	yearsB, errB := strconv.Atoi(b.Retention)
	if errA != nil || errB != nil || a.Year == 0 || b.Year == 0 {
		return true
	}

	// The year counts by itself too: the look-back period and the record's own term run from it.
	return a.Year < b.Year || a.Year+yearsA < b.Year+yearsB
}
