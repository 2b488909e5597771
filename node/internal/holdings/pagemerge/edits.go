package pagemerge

import "slices"

// edit puts some pages in the place of base[from:to].
type edit struct {
	from, to int
	pages    []string
}

func (e edit) equals(other edit) bool {
	return e.from == other.from && e.to == other.to && slices.Equal(e.pages, other.pages)
}

// collides also reports two edits that add pages next to each other: both may have scanned the same missing page.
func (e edit) collides(other edit) bool {
	overlaps := e.from < other.to && other.from < e.to
	touches := e.from <= other.to && other.from <= e.to
	return overlaps || (touches && e.grows() && other.grows())
}

func (e edit) grows() bool { return len(e.pages) > e.to-e.from }

// sharedPages counts the pages of the base that both it and one of the other side's edits take away.
func (e edit) sharedPages(others []edit) (n int) {
	for _, other := range others {
		n += max(0, min(e.to, other.to)-max(e.from, other.from))
	}
	return n
}

// maxComparedPairs bounds the memory of a comparison to 16 MB. It allows 2,000 pages between the first change and the last.
const maxComparedPairs = 2000 * 2000

// editsOf returns those that make the base into some pages, by a longest common subsequence. Too many count as one.
func editsOf(base, pages []string) (edits []edit) {
	start := 0
	for start < min(len(base), len(pages)) && base[start] == pages[start] {
		start++
	}
	a, b := base[start:], pages[start:]
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	if len(a)*len(b) > maxComparedPairs {
		return []edit{{start, start + len(a), b}}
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
	return append(edits, editsOfRun(start+fromA, start+len(a), b[fromB:])...)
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
func editsOfRun(from, to int, pages []string) (edits []edit) {
	if len(pages) != 0 && len(pages) != to-from {
		return []edit{{from, to, pages}}
	}

	for i := range to - from {
		e := edit{from: from + i, to: from + i + 1}
		if len(pages) > 0 {
			e.pages = pages[i : i+1]
		}
		edits = append(edits, e)
	}
	return edits
}
