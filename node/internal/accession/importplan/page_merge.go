package importplan

import (
	"cmp"
	"slices"
)

// A page is the digest of a file. Staff and the source have each made their pages from those that the source gave last, the base.

// pageEdit puts some pages in the place of base[from:to].
type pageEdit struct {
	from, to int
	pages    []string
}

// mergePages applies the edits of both sides to the base. It reports false if they concern the same page, or leave none.
func mergePages(base, staff, source []string) (merged []string, ok bool) {
	ofStaff, okStaff := editsOf(base, staff)
	ofSource, okSource := editsOf(base, source)
	if !okStaff || !okSource {
		return nil, false
	}

	edits := ofStaff
	for _, e := range ofSource {
		switch {
		case slices.ContainsFunc(ofStaff, e.equals): // both have done it
		case slices.ContainsFunc(ofStaff, e.collides):
			return nil, false
		default:
			edits = append(edits, e)
		}
	}
	slices.SortFunc(edits, func(a, b pageEdit) int { return cmp.Or(a.from-b.from, a.to-b.to) })

	done := 0
	for _, e := range edits {
		merged = append(append(merged, base[done:e.from]...), e.pages...)
		done = e.to
	}
	merged = append(merged, base[done:]...)
	return merged, len(merged) > 0 && !hasStrayPage(merged, base, staff, source)
}

func (e pageEdit) equals(other pageEdit) bool {
	return e.from == other.from && e.to == other.to && slices.Equal(e.pages, other.pages)
}

// collides also reports two edits that add pages next to each other: both may have scanned the same missing page.
func (e pageEdit) collides(other pageEdit) bool {
	overlaps := e.from < other.to && other.from < e.to
	touches := e.from <= other.to && other.from <= e.to
	return overlaps || (touches && e.grows() && other.grows())
}

func (e pageEdit) grows() bool { return len(e.pages) > e.to-e.from }

// hasStrayPage reports a page that one side has dropped and the other has moved, or that both have put in different places.
func hasStrayPage(merged, base, staff, source []string) bool {
	inBase, inStaff, inSource := countsOf(base), countsOf(staff), countsOf(source)
	for page, n := range countsOf(merged) {
		dropped := inBase[page] > 0 && min(inStaff[page], inSource[page]) == 0
		if dropped || n > max(inStaff[page], inSource[page]) {
			return true
		}
	}
	return false
}

func countsOf(pages []string) map[string]int {
	counts := map[string]int{}
	for _, page := range pages {
		counts[page]++
	}
	return counts
}

// maxComparedPairs bounds the memory of a comparison to 16 MB. It allows 2,000 pages between the first change and the last.
const maxComparedPairs = 2000 * 2000

// editsOf returns those that make the base into some pages, by a longest common subsequence. It reports false if there are too many.
func editsOf(base, pages []string) (edits []pageEdit, ok bool) {
	start := 0
	for start < min(len(base), len(pages)) && base[start] == pages[start] {
		start++
	}
	a, b := base[start:], pages[start:]
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	if len(a)*len(b) > maxComparedPairs {
		return nil, false
	}

	common := commonLengths(a, b)
	var i, j, fromA, fromB int
	for i < len(a) && j < len(b) {
		switch {
		case a[i] == b[j]:
			edits = append(edits, editsOfRun(start+fromA, start+i, b[fromB:j])...)
			i, j = i+1, j+1
			fromA, fromB = i, j
		case common[i+1][j] >= common[i][j+1]:
			i++
		default:
			j++
		}
	}
	return append(edits, editsOfRun(start+fromA, start+len(a), b[fromB:])...), true
}

// commonLengths has at [i][j] the length of the longest common subsequence of a[i:] and b[j:].
func commonLengths(a, b []string) [][]int32 {
	lengths := make([][]int32, len(a)+1)
	for i := range lengths {
		lengths[i] = make([]int32, len(b)+1)
	}

	for i := range slices.Backward(a) {
		for j := range slices.Backward(b) {
			if a[i] == b[j] {
				lengths[i][j] = lengths[i+1][j+1] + 1
			} else {
				lengths[i][j] = max(lengths[i+1][j], lengths[i][j+1])
			}
		}
	}
	return lengths
}

// editsOfRun returns one edit for each page of base[from:to], or one for all if nobody can tell which page has replaced which.
func editsOfRun(from, to int, pages []string) (edits []pageEdit) {
	if len(pages) != 0 && len(pages) != to-from {
		return []pageEdit{{from, to, pages}}
	}

	for i := range to - from {
		e := pageEdit{from: from + i, to: from + i + 1}
		if len(pages) > 0 {
			e.pages = pages[i : i+1]
		}
		edits = append(edits, e)
	}
	return edits
}
