package pagemerge

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestMerge(t *testing.T) {
	for _, tt := range []struct {
		name, base, staff, source, want string
		outcome                         Outcome
	}{
		{"neighbours are replaced", "abc", "aBc", "Abc", "ABc", Clean},
		{"staff add a page, and the source scans all again", "ab", "abx", "AB", "ABx", Clean},
		{"staff insert a page between two replaced ones", "ab", "axb", "AB", "AxB", Clean},
		{"staff remove a page", "abc", "ac", "AbC", "AC", Clean},
		{"the source removes a page", "abc", "aBc", "ab", "aB", Clean},
		{"each inserts a page elsewhere", "ab", "xab", "aby", "xaby", Clean},
		{"both remove the same page", "abcde", "acDe", "acdE", "acDE", Clean},
		{"both make one change alike", "abcd", "Abcd", "AbcD", "AbcD", Clean},
		{"blank pages are equal", "a_b_", "a_B_", "A_b_", "A_B_", Clean},
		{"the source adds a second blank page", "a_b", "A_x", "A_b_", "A_x_", Clean},
		{"staff replace all, and the source adds a page", "ab", "XY", "abc", "XYc", Clean},
		{"staff have the source's new page elsewhere", "ab", "xab", "abx", "xab", Clean},

		{"both replace a page", "ab", "aB", "Ax", "AB", Conflict},
		{"the source replaces a removed page", "ab", "a", "AB", "A", Conflict},
		{"the source removes a replaced page", "abc", "aBc", "acd", "aBcd", Conflict},
		{"both add a page at the end", "a", "ax", "ay", "ayx", Conflict},
		{"a new scan may have staff's added page", "ab", "abx", "ABC", "ABCx", Conflict},
		{"staff's page stays near its place", "abc", "axbc", "ABCD", "AxBCD", Conflict},
		{"the source moves a removed page", "abc", "bc", "bca", "bc", Conflict},
		{"staff have made one file of all", "abc", "x", "aBc", "x", Conflict},
		{"both have scanned all again", "abc", "XYZ", "ABCD", "XYZ", Conflict},
		{"both have scanned an entry without files", "", "x", "ab", "x", Conflict},

		{"a new scan may have the removed page", "abc", "ac", "ABCD", "ABCD", Undecided},
		{"the source has two pages for a replaced one", "abc", "axc", "aBDc", "aBDxc", Undecided},
		{"no page is left", "ab", "a", "b", "b", Undecided},
	} {
		pages := func(letters string) []string { return strings.Split(letters, "") }
		merged, outcome := Merge(pages(tt.base), pages(tt.staff), pages(tt.source))
		if got := strings.Join(merged, ""); got != tt.want || outcome != tt.outcome {
			t.Errorf("%s: Merge(%s, %s, %s) = %s, %d; want %s, %d", tt.name, tt.base, tt.staff, tt.source, got, outcome, tt.want, tt.outcome)
		}
	}
}

func TestMergeKeepsWhatStaffHaveDone(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	base := strings.Split("abcde", "")
	changed := func(letters string) []string {
		pages := slices.Clone(base)
		for _, page := range strings.Split(letters, "")[:random.IntN(len(letters))] {
			at := random.IntN(len(pages))
			pages = slices.Replace(pages, at, at+random.IntN(2), []string{page}[:random.IntN(2)]...)
		}
		return pages
	}

	for range 20_000 {
		staff, source := changed("vwxyz"), changed("ABCDx")
		merged, outcome := Merge(base, staff, source)
		for _, page := range slices.Concat(base, staff, source) {
			inBase, inStaff, inSource := slices.Contains(base, page), slices.Contains(staff, page), slices.Contains(source, page)
			mustStay := inStaff && (inSource || !inBase) || outcome == Clean && inSource && !inBase
			mustGo := inBase && (!inSource || !inStaff && outcome != Undecided)

			isMoved := inBase && inStaff && inSource && outcome != Clean // it may lie in a run that both have changed
			if has := slices.Contains(merged, page); mustStay && !has && !isMoved || mustGo && has {
				t.Fatalf("Merge(%s, %s, %s) = %s, %d; wrong about page %s", base, staff, source, merged, outcome, page)
			}
		}
	}
}
