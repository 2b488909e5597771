package division

import "slices"

// WithClosed returns the table with the centres that are closed. keepers maps each to the open centre that has its records.
func (t *Table) WithClosed(keepers map[string]string) *Table {
	next := *t
	next.keepers = keepers
	return &next
}

// CentreOf returns the centre that is responsible for an authority's records: its own, or after a closure the one that took them over.
func (t *Table) CentreOf(authority string) string {
	if keeper, closed := t.keepers[authority]; closed {
		return keeper
	}
	return authority
}

// Kept returns a centre's own code, then in order those of the closed centres whose records it has.
func (t *Table) Kept(centre string) []string {
	codes := []string{centre}
	for code, keeper := range t.keepers {
		if keeper == centre {
			codes = append(codes, code)
		}
	}
	slices.Sort(codes[1:])
	return codes
}

// Reads reports whether a centre has rights over an authority's records: it is their keeper, or above it.
func (t *Table) Reads(centre, authority string) bool {
	keeper := t.CentreOf(authority)
	return centre == keeper || t.Supervises(centre, keeper)
}

// Successors returns the divisions into which a division was merged, one after the other.
func (t *Table) Successors(code string) (codes []string) {
	for d := t.byCode[code]; d.Successor != "" && len(codes) < maxSuccessorChain; d = t.byCode[d.Successor] {
		codes = append(codes, d.Successor)
	}
	return codes
}
