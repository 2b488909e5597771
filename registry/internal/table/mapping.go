package table

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"dengbei/registry/typed"
)

// KeptName returns the element of a column that is kept under its heading, so that no later reader takes it for a usual one.
func KeptName(heading string) string {
	if Names(nil).Element(heading) != "" {
		return "原表" + heading
	}
	return heading
}

func withoutBlanks(heading string) string { return strings.Join(strings.Fields(heading), "") }

// Corrected returns the names for a mapping in which an empty element keeps a column under its heading. A heading for the secrecy level
// cannot be corrected. Headings such as F1 and F2 beside a mapped one are named too, since digits make a row look like an entry.
func Corrected(sheets []Sheet, columns map[string]string) Names {
	names := Names{}
	for heading, element := range columns {
		if !typed.NamesLevel(heading) || element == Level && isAbbreviation(heading) {
			names[heading] = cmp.Or(element, KeptName(heading))
		}
	}
	mapped := maps.Clone(names)
	for _, s := range sheets {
		top := s.Rows[:min(len(s.Rows), maxHeadingRow)]
		at := slices.IndexFunc(top, func(cells []string) bool {
			return slices.ContainsFunc(cells, func(cell string) bool { return mapped[withoutBlanks(cell)] != "" })
		})
		for i := 0; at >= 0 && i < len(top[at]); i++ {
			if heading := withoutBlanks(top[at][i]); hasDigit(heading) && names.Element(heading) == "" {
				names[heading] = heading
			}
		}
	}
	return names
}

// GuessLayout is for a sheet in which no heading is known. It takes the first of the widest rows at the top for the headings.
func (s *Sheet) GuessLayout() (l Layout) {
	top := 0
	for row, cells := range s.Rows[:min(len(s.Rows), maxHeadingRow)] {
		if 2*filled(cells) > 3*filled(s.Rows[top]) {
			top = row
		}
	}
	headings := make([]string, len(s.Rows[top]))
	for i, cell := range s.Rows[top] {
		headings[i] = withoutBlanks(cell)
	}
	l.Headings = []*Headings{Literal(top, headings)}
	for row := top + 1; row < len(s.Rows); row++ {
		if len(s.Rows[row]) > 0 {
			l.Entries = append(l.Entries, Entry{Headings: l.Headings[0], Row: row, Cells: s.Rows[row]})
		}
	}
	return l
}
