package replication

import (
	"cmp"
	"slices"
)

// Work is one repository that has to be brought up to date.
type Work struct {
	Holding   Holding
	From      uint64 // highest sequence already held and confirmed
	To        uint64 // newest sequence
	SizeBytes int64  // by how much the set grows at least, an estimate
	Priority  int    // of the most urgent records that are still to come

	TurnMillis int64 // the earliest of the manifests that are still to come
}

// Plan orders what is to be done: repositories without any other copy first, then those with fewer copies, then by turn and
// priority, then the smaller, so that as many as possible are safe soon. held gives, per repository, the sequence that was
// confirmed but may not show in Receipted yet. What is up to date is left out, unless files of it are damaged. Plan is a pure
// function; equal arguments in any order give the same plan.
func Plan(assigned []Holding, held map[string]uint64, damaged map[string]bool) []Work {
	var plan []Work
	for _, h := range assigned {
		last, ok := h.last()
		from := max(h.Receipted, held[h.Repository])
		if !ok || from >= last.Sequence && !damaged[h.Repository] {
			continue
		}
		w := Work{Holding: h, From: from, To: last.Sequence, SizeBytes: last.SizeBytes, Priority: last.Priority, TurnMillis: last.TurnMillis}
		for _, m := range h.Manifests {
			if m.Sequence == from {
				w.SizeBytes = max(0, last.SizeBytes-m.SizeBytes)
			}
			if m.Sequence > from {
				w.Priority, w.TurnMillis = min(w.Priority, m.Priority), min(w.TurnMillis, m.TurnMillis)
			}
		}
		plan = append(plan, w)
	}
	slices.SortFunc(plan, func(a, b Work) int {
		return cmp.Or(
			cmp.Compare(a.Holding.Copies, b.Holding.Copies),
			cmp.Compare(a.TurnMillis, b.TurnMillis),
			cmp.Compare(a.Priority, b.Priority),
			cmp.Compare(a.SizeBytes, b.SizeBytes),
			cmp.Compare(a.Holding.Repository, b.Holding.Repository),
		)
	})
	return plan
}
