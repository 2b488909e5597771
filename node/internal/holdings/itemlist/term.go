package itemlist

import (
	"slices"
	"strconv"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/item"
)

// AppraisedUntil returns the end of the longest term that an appraisal has given to any version of an item, to its record, or to the
// item that it is a rendition of. It is 0 if there is none, and may be [registry.KeptForEver].
func (c *Current) AppraisedUntil() (millis int64) { return c.appraisedUntil }

// ExtendedUntil is [Current.AppraisedUntil], but 0 if the item's stated term has become longer still.
func (c *Current) ExtendedUntil() (millis int64) {
	until, it := c.AppraisedUntil(), c.Item
	if until == 0 || until == registry.KeptForEver {
		return until
	}

	years, err := strconv.Atoi(it.Retention)
	hasEnd := err == nil && it.Year != 0 && !c.TermIsCode
	endsLater := hasEnd && it.Year+years > registry.Year(until-1)
	if endsLater || it.Retention == item.Permanent {
		return 0
	}
	return until
}

// Extension returns [Current.ExtendedUntil] as a change for the papers that show a certified term, or nothing.
func (c *Current) Extension() recordinfo.Standing {
	switch until := c.ExtendedUntil(); until {
	case 0:
		return nil
	case registry.KeptForEver:
		return recordinfo.Standing{{Reason: recordinfo.KeptForEver}}
	default:
		return recordinfo.Standing{{Reason: recordinfo.Extended, Detail: strconv.Itoa(registry.Year(until - 1))}}
	}
}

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
