package table

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

// KeptName returns the element of a column that is kept under its heading, so that no later reader takes it for a usual one.
func KeptName(heading string) string {
	if Names(nil).Element(heading) != "" {
		return "原表" + heading
	}
	return heading
}

func withoutBlanks(heading string) string { return strings.Join(strings.Fields(heading), "") }

// InAnyCase returns n with the headings at the top of sheets that it has only in another case or width.
func (n Names) InAnyCase(sheets ...Sheet) Names {
	if len(n) == 0 {
		return n
	}
	folded := map[string]string{}
	for _, heading := range slices.Sorted(maps.Keys(n)) {
		folded[FoldHeading(heading)] = n[heading]
	}

	all := maps.Clone(n)
	for i := range sheets {
		for _, cell := range slices.Concat(sheets[i].firstRows(2 * maxHeadingRow)...) {
			if len(cell) > maxHeadingBytes || n.Key(cell) != "" {
				continue
			}
			if element, ok := folded[FoldHeading(cell)]; ok {
				all[typed.Compact(cell)] = element
			} else if element, ok := folded[typed.Heading(cell)]; ok {
				all[typed.Heading(cell)] = element
			}
		}
	}
	return all
}

// FoldHeading is equal for headings that differ only in case, width and blanks.
func FoldHeading(heading string) string { return strings.ToLower(typed.Compact(heading)) }

// Key returns the spelling under which n has a heading, or "".
func (n Names) Key(heading string) string {
	for _, key := range []string{withoutBlanks(heading), typed.Compact(heading), typed.Heading(heading)} {
		if _, ok := n[key]; ok {
			return key
		}
	}
	return ""
}

// Corrected returns the names for a mapping in which an empty element keeps a column under its heading. A heading for the secrecy level
// cannot be corrected. Headings such as F1 and F2 beside a mapped one are named too, since digits make a row look like an entry.
func Corrected(sheets []Sheet, columns map[string]string) Names {
	names := Names{}
	for heading, element := range Names(columns).InAnyCase(sheets...) {
		if !typed.NamesLevel(heading) || element == Level && isAbbreviation(heading) {
			names[heading] = cmp.Or(element, KeptName(heading))
		}
	}
	mapped := maps.Clone(names)
	for _, s := range sheets {
		top := s.firstRows(maxHeadingRow)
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
	for row, cells := range s.firstRows(maxHeadingRow) {
		if 2*filled(cells) > 3*filled(RowAt(s, top)) {
			top = row
		}
	}
	headings := make([]string, len(RowAt(s, top)))
	for i, cell := range RowAt(s, top) {
		headings[i] = withoutBlanks(cell)
	}
	l.Headings = []*Headings{Literal(top, headings)}
	for row := top + 1; row < RowCount(s); row++ {
		if len(RowAt(s, row)) > 0 {
			l.Entries = append(l.Entries, Entry{Headings: l.Headings[0], Row: row, Cells: RowAt(s, row)})
			l.pack(s, 1)
		}
	}
	l.pack(s, 0)
	return l
}
