// Package pagemerge joins the changes that staff and a source have made to the pages of one item. It serves a take-over, a repeated
// import and an amendment alike.
//
// A page is any text that stands for the content of a file. The package reads no files, and decides nothing about a conflict but which
// pages the item has meanwhile.
package pagemerge

import "slices"

// Outcome says how well the two sides fit. A higher one is worse.
type Outcome int

// The outcomes.
const (
	Clean Outcome = iota
	// Conflict says that both have changed the same page, and staff's change counts; or that both have added pages in one place, which
	// may be two scans of one page.
	Conflict
	// Undecided says that the result may have the source's new scan of a page which staff have taken out.
	Undecided
)

// Merge returns the pages that an item has after staff and the source have each changed a base. It never drops a page that staff have
// brought, and of the others it has only those that the source still has.
func Merge(base, staff, source []string) (merged []string, _ Outcome) {
	switch {
	case slices.Equal(base, staff), slices.Equal(staff, source):
		return source, Clean
	case slices.Equal(base, source), hasChanges(base, staff, source):
		return staff, Clean
	}

	ofStaff := editsOf(base, staff)
	ofSource, outcome := takenBeside(ofStaff, editsOf(base, source), len(base))
	all := apply(base, slices.Concat(ofSource, ofStaff))

	if merged = withoutStrays(all, base, staff, source); len(merged) < len(all) {
		outcome = max(outcome, Conflict)
	}
	if len(merged) == 0 && len(source) > 0 {
		return source, Undecided
	}
	return merged, outcome
}

// hasChanges reports that staff have the pages which the source has added, and none that it has removed. This is how an officer settles
// a conflict: she gives the item the source's new pages herself.
func hasChanges(base, staff, source []string) bool {
	inBase, inStaff, inSource := countsOf(base), countsOf(staff), countsOf(source)
	changed := false
	for _, page := range slices.Concat(base, source) {
		added, removed := inSource[page] > inBase[page], inSource[page] < inBase[page]
		lacks, keeps := added && inStaff[page] < inSource[page], removed && inStaff[page] > inSource[page]
		if lacks || keeps {
			return false
		}
		changed = changed || added || removed
	}
	return changed
}

// takenBeside returns those of the source's edits that count beside staff's.
func takenBeside(ofStaff, ofSource []edit, basePages int) (taken []edit, outcome Outcome) {
	whole := edit{to: basePages}
	replacedAll := whole.sharedPages(ofStaff) == basePages

	for _, e := range ofSource {
		if slices.ContainsFunc(ofStaff, e.equals) { // both have done it
			continue
		}
		if !slices.ContainsFunc(ofStaff, e.collides) {
			taken = append(taken, e)
			continue
		}

		outcome = max(outcome, Conflict)
		shared := e.sharedPages(ofStaff)
		switch onlyShared := shared == e.to-e.from && !e.grows(); {
		case replacedAll, onlyShared: // staff's pages stand for all of it
		case shared > 0:
			taken, outcome = append(taken, e), Undecided
		default:
			taken = append(taken, e)
		}
	}
	return taken, outcome
}

// apply makes edits that may overlap. Their pages then alternate, so that each stays near its place.
func apply(base []string, edits []edit) (pages []string) {
	before, instead := make([][]string, len(base)+1), make([][]string, len(base))
	gone := make([]bool, len(base))
	for _, e := range edits {
		if e.from == e.to {
			before[e.from] = append(before[e.from], e.pages...)
			continue
		}

		for i := e.from; i < e.to; i++ {
			gone[i] = true
		}
		for n, page := range e.pages {
			i := min(e.from+n, e.to-1)
			instead[i] = append(instead[i], page)
		}
	}

	for i, page := range base {
		pages = append(append(pages, before[i]...), instead[i]...)
		if !gone[i] {
			pages = append(pages, page)
		}
	}
	return append(pages, before[len(base)]...)
}

// withoutStrays drops a page that one side has removed and the other has moved, and the second of one that both have put in.
func withoutStrays(all, base, staff, source []string) (pages []string) {
	inBase, inStaff, inSource := countsOf(base), countsOf(staff), countsOf(source)
	seen := map[string]int{}
	for _, page := range all {
		removed := inBase[page] > 0 && min(inStaff[page], inSource[page]) == 0
		if seen[page]++; !removed && seen[page] <= max(inStaff[page], inSource[page]) {
			pages = append(pages, page)
		}
	}
	return pages
}

func countsOf(pages []string) map[string]int {
	counts := map[string]int{}
	for _, page := range pages {
		counts[page]++
	}
	return counts
}
