package importreport

import (
	"slices"

	"dengbei/registry"
	"dengbei/registry/papers/reconciliation"
)

// countDeleted adds to a report whose sides differ how many of its records have lost items to a disposal, a block or a purge.
func (s Signer) countDeleted(r *reconciliation.Report, numbers []string) {
	if r.Verdict() != reconciliation.Differs {
		return
	}

	var count uint64
	for _, number := range slices.Compact(slices.Sorted(slices.Values(numbers))) {
		rec, err := s.Ledger.State().RecordByNumber(number)
		if err == nil && (registry.Blocked(rec) || rec.GetDestroyedAtMillis() != 0 || len(registry.DestroyedItems(rec)) > 0) {
			count++
		}
	}
	if count > 0 {
		r.Problems = append(r.Problems, reconciliation.Problem{Kind: reconciliation.KindDeleted, Count: count})
	}
}
