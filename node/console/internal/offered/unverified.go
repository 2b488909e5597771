package offered

import (
	"slices"

	"dengbei/node/nodepb"
)

// UnverifiedDue returns the numbers of those among some due records and items of which an appraisal has to be warned.
func UnverifiedDue(due *nodepb.DueRecordsReply) (numbers []string) {
	records := slices.Clone(due.GetRecords())
	for _, it := range due.GetItems() {
		records = append(records, it.GetRecord())
	}

	for _, rec := range records {
		if rec.GetUnverifiedImport() {
			numbers = append(numbers, rec.GetNumber())
		}
	}
	return slices.Compact(numbers)
}

// UnverifiedIn is [UnverifiedDue] for the records and items of an appraisal that are not destroyed yet.
func UnverifiedIn(d *nodepb.Disposal) (numbers []string) {
	for _, x := range slices.Concat(d.GetRecords(), d.GetItems()) {
		if x.GetUnverifiedImport() && x.GetDestroyedAtMillis() == 0 {
			numbers = append(numbers, x.GetNumber())
		}
	}
	return numbers
}
