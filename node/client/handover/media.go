package handover

import (
	"cmp"
	"maps"
	"slices"

	"dengbei/node/nodepb"
	"dengbei/registry/papers/page"
)

// Media returns the carriers of a deletion as a paper prints them: by the numbers under which they were listed, and later discoveries last.
func Media(left []string, places map[string]string, destroyed []*nodepb.CarrierDestruction, notes []*nodepb.CarrierNote) page.Media {
	byNumber := map[string]page.Medium{} // the present one
	for _, number := range left {
		byNumber[number] = page.Medium{Number: number, Place: places[number]}
	}
	for _, d := range destroyed {
		byNumber[d.GetNumber()] = page.Medium{Number: d.GetNumber(), Destruction: &page.Destruction{
			Method: d.GetMethod(), By: d.GetBy(), ByName: d.GetByName(), Witnesses: d.GetWitnesses(), At: at(d.GetAtMillis()), Lost: d.GetLost(),
		}}
	}

	for _, n := range notes {
		m, listed := byNumber[n.GetNumber()]
		if !listed && n.GetClearedAtMillis() == 0 { // it was given up without witnesses
			continue
		}
		m.Number, m.FoundAt, m.Uncertain, m.ClearedAt = n.GetNumber(), at(n.GetFoundAtMillis()), n.GetUncertain(), at(n.GetClearedAtMillis())
		if n.GetListedAs() != "" {
			m.Number, m.Present = n.GetListedAs(), n.GetNumber()
		}
		byNumber[n.GetNumber()] = m
	}

	return slices.SortedFunc(maps.Values(byNumber), func(a, b page.Medium) int {
		return cmp.Or(a.FoundAt.Compare(b.FoundAt), cmp.Compare(a.Number, b.Number), cmp.Compare(a.Present, b.Present))
	})
}
