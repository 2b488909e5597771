package registry

import (
	"slices"

	"dengbei/registry/registrypb"
)

// formerNamesLevel is the level of a log from which on the former names of divisions are kept, for the papers that were signed under them.
const formerNamesLevel = 5

// keepFormerNames adds to the next table the names that it ends, after those that ended before.
func (t *tx) keepFormerNames(next *divisionState) {
	if t.net.GetLevel() < formerNamesLevel {
		return
	}
	old, former := t.divisions.table, slices.Clone(t.divisions.stored.GetFormer())
	for _, d := range old.All() {
		if name := old.FullName(d.Code); name != next.table.FullName(d.Code) {
			former = append(former, &registrypb.FormerName{Code: d.Code, Name: name, UntilMillis: t.meta.now})
		}
	}
	next.stored.Former, next.table = former, next.table.WithFormer(former)
}
