package importplan

import (
	"strings"
	"testing"
)

func TestMergePages(t *testing.T) {
	const conflict = ""
	for _, tt := range []struct{ name, base, staff, source, want string }{
		{"neighbours are replaced", "abc", "aBc", "Abc", "ABc"},
		{"staff add a page, and the source scans all again", "ab", "abx", "AB", "ABx"},
		{"staff insert a page between two replaced ones", "ab", "axb", "AB", "AxB"},
		{"staff remove a page", "abc", "ac", "AbC", "AC"},
		{"the source removes a page", "abc", "aBc", "ab", "aB"},
		{"each inserts a page elsewhere", "ab", "xab", "aby", "xaby"},
		{"both remove the same page", "abcde", "acDe", "acdE", "acDE"},
		{"both make one change alike", "abcd", "Abcd", "AbcD", "AbcD"},
		{"blank pages are equal", "a_b_", "a_B_", "A_b_", "A_B_"},
		{"both replace a page", "ab", "aB", "ax", conflict},
		{"the source replaces a removed page", "ab", "a", "aB", conflict},
		{"the source removes a replaced page", "ab", "aB", "a", conflict},
		{"both add a page at the end", "a", "ax", "ay", conflict},
		{"a new scan may have staff's added page", "ab", "abx", "ABC", conflict},
		{"both add the same page in different places", "ab", "xab", "abx", conflict},
		{"the source moves a removed page", "abc", "bc", "bca", conflict},
		{"staff have made one file of all", "abc", "x", "aBc", conflict},
		{"no page is left", "ab", "a", "b", conflict},
	} {
		pages := func(letters string) []string { return strings.Split(letters, "") }
		merged, ok := mergePages(pages(tt.base), pages(tt.staff), pages(tt.source))
		if got := strings.Join(merged, ""); ok != (tt.want != conflict) || (ok && got != tt.want) {
			t.Errorf("%s: mergePages(%s, %s, %s) = %s, %t; want %q", tt.name, tt.base, tt.staff, tt.source, got, ok, tt.want)
		}
	}
}
