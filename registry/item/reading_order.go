package item

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var numberInPath = regexp.MustCompile(`[0-9]+`)

// InReadingOrder returns the files of an item with 2.jpg before 10.jpg. Files that are not simply sorted by path are in the order of their
// catalogue, and stay so.
func InReadingOrder[F comparable](files []F, path func(F) string) []F {
	if !slices.IsSortedFunc(files, func(a, b F) int { return cmp.Compare(path(a), path(b)) }) {
		return files
	}

	keys := make(map[F]string, len(files))
	for _, f := range files {
		keys[f] = numberInPath.ReplaceAllStringFunc(path(f), func(number string) string {
			number = strings.TrimLeft(number, "0")
			return fmt.Sprintf("%04d%s", len(number), number)
		})
	}
	return slices.SortedStableFunc(slices.Values(files), func(a, b F) int { return cmp.Compare(keys[a], keys[b]) })
}
