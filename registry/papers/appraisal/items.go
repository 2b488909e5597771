package appraisal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/item"
)

// MaxItems is how many items (件) one report is about, at most.
const MaxItems = 5000

// formatWithItems is the format of a report that names items. A reader of the first would pass them over.
const formatWithItems = "dengbei/appraisal/v2"

// ItemVerdict is what becomes of some items of the record with its number.
type ItemVerdict struct {
	Verdict
	Items string `json:"ordinals"` // ascending, as in 1-3,7
}

// Ordinals returns the ordinals of the items, ascending; none if they are malformed.
func (v ItemVerdict) Ordinals() (ordinals []int) {
	for run := range strings.SplitSeq(v.Items, ",") {
		from, to, isRange := strings.Cut(run, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.ParseUint(from, 10, 31)
		last, errLast := strconv.ParseUint(to, 10, 31)
		ascending := first > 0 && first <= last && (len(ordinals) == 0 || int(first) > ordinals[len(ordinals)-1])
		if errFirst != nil || errLast != nil || !ascending || uint64(len(ordinals))+last-first >= MaxItems {
			return nil
		}
		for ordinal := first; ordinal <= last; ordinal++ {
			ordinals = append(ordinals, int(ordinal))
		}
	}
	return ordinals
}

// formatOrdinals writes ascending ordinals as [ItemVerdict] has them.
func formatOrdinals(ordinals []int) string {
	var runs []string
	for len(ordinals) > 0 {
		n := 1
		for n < len(ordinals) && ordinals[n] == ordinals[0]+n {
			n++
		}
		run := strconv.Itoa(ordinals[0])
		if n > 1 {
			run += "-" + strconv.Itoa(ordinals[n-1])
		}
		runs, ordinals = append(runs, run), ordinals[n:]
	}
	return strings.Join(runs, ",")
}

// groupItems takes out the verdicts whose numbers are IDs of items, and joins those of the same record, term and reason.
func groupItems(verdicts []Verdict) (records []Verdict, items []ItemVerdict, err error) {
	ordinals, seen := map[Verdict][]int{}, map[item.ID]bool{}
	var order []Verdict
	for _, v := range verdicts {
		id, err := item.ParseID(v.Number)
		if err != nil {
			records = append(records, v)
			continue
		}
		if seen[id] {
			return nil, nil, fmt.Errorf("item %s has two verdicts: %w", id, ErrReport)
		}
		if v.Number, seen[id] = id.Record, true; ordinals[v] == nil {
			order = append(order, v)
		}
		ordinals[v] = append(ordinals[v], id.Ordinal)
	}
	if len(seen) > MaxItems {
		return nil, nil, errTooManyItems(len(seen))
	}
	for _, v := range order {
		items = append(items, ItemVerdict{v, formatOrdinals(slices.Sorted(slices.Values(ordinals[v])))})
	}
	return records, items, nil
}

func errTooManyItems(n int) error {
	return fmt.Errorf("%d items: want at most %d, and several reports for more: %w", n, MaxItems, ErrReport)
}

func formatOf(items []ItemVerdict) string {
	if len(items) > 0 {
		return formatWithItems
	}
	return format
}

// checkItems checks that each item has one verdict, and its record none. whole has the numbers of the records that have one.
func (r *Report) checkItems(whole map[string]bool) error {
	seen := map[item.ID]bool{}
	for _, v := range r.Items {
		if err := v.check(false); err != nil {
			return err
		}
		ordinals := v.Ordinals()
		if len(ordinals) == 0 {
			return fmt.Errorf("items %.40q of record %.80q: want at most %d ascending numbers, such as 1-3,7: %w", v.Items, v.Number, MaxItems, ErrReport)
		}
		if whole[v.Number] {
			return fmt.Errorf("record %s has a verdict, and so have some of its items: give one or the other: %w", v.Number, ErrReport)
		}
		for _, ordinal := range ordinals {
			id := item.ID{Record: v.Number, Ordinal: ordinal}
			if seen[id] {
				return fmt.Errorf("item %s has two verdicts: %w", id, ErrReport)
			}
			seen[id] = true
		}
		if len(seen) > MaxItems {
			return errTooManyItems(len(seen))
		}
	}
	return nil
}

// verdicts returns a verdict for each record, and one for each item with its ID as the number.
func (r *Report) verdicts() []Verdict {
	all := slices.Clone(r.Records)
	for _, v := range r.Items {
		for _, ordinal := range v.Ordinals() {
			all = append(all, Verdict{item.ID{Record: v.Number, Ordinal: ordinal}.String(), v.KeepUntil, v.Reason})
		}
	}
	return all
}
