package typed

import (
	"fmt"
	"regexp"
)

// MaxLeaves is the most unnumbered leaves at either end of a volume.
const MaxLeaves = 999

// Leaves counts the scans of a volume (案卷) that have no page number: its cover and contents before the pages, and its 备考表 after them.
type Leaves struct{ Before, After int }

// String is "前2后1", which a spreadsheet does not take for a number.
func (l Leaves) String() string { return fmt.Sprintf("前%d后%d", l.Before, l.After) }

var leafCounts = regexp.MustCompile(`^前?([0-9]{1,3})(?:[,、]|[,、]?后)([0-9]{1,3})$`)

// ParseLeaves reads 2,1 or 前2后1.
func ParseLeaves(s string) (Leaves, bool) {
	m := leafCounts.FindStringSubmatch(Compact(s))
	if m == nil {
		return Leaves{}, false
	}
	return Leaves{number(m[1]), number(m[2])}, true
}
