package table

import "slices"

// The binary fields of a dBASE table are those that its records do not hold as text: integers, doubles, currency, date-times, memos and
// varchars. Programs fill them by themselves, with 0, a counter or the time of entry.

// IsBinary reports whether a column is a binary field.
func IsBinary(h *Headings, column int) bool { return slices.Contains(h.binary, column) }

// WithoutBinary returns a copy of e whose binary fields are empty, or e itself if its table has none.
func WithoutBinary(e *Entry) *Entry {
	if len(e.binary) == 0 {
		return e
	}

	text := *e
	text.Cells = slices.Clone(e.Cells)
	for _, column := range e.binary {
		if column < len(text.Cells) {
			text.Cells[column] = ""
		}
	}
	return &text
}

// telling returns the cells that tell whether a row of a delivery is an entry. Binary fields make none of a row without a title and a code.
func (s *Sheet) telling(h *Headings, cells []string) []string {
	if len(h.binary) == 0 || s.keepsRows {
		return cells
	}

	e := &Entry{Headings: h, Cells: cells}
	if e.Value(Title) != "" || hasDigit(e.Value(Code)) {
		return cells
	}
	return WithoutBinary(e).Cells
}

// differsByFile reports an element in which the rows of one item with a 档号 may differ, since a database sets it for each file.
func (s *Sheet) differsByFile(e *Entry, element string) bool {
	return !s.keepsRows && IsBinary(e.Headings, e.Index(element)) && e.Value(Code) != "" &&
		slices.Contains([]string{Sequence, ItemNumber, Number, Date}, element)
}

// withoutUnusedCode gives a delivery's 档号 to another column if it is a binary field that has nothing but 0. A single row that names its
// file keeps that code, with which release 0.5 has registered it.
func (s *Sheet) withoutUnusedCode(h *Headings, names Names) *Headings {
	column := h.Index(Code)
	if s.keepsRows || h.LastRow != 0 || !slices.Contains(s.binary, column) || RowCount(s) == 2 && h.Index(FileName) >= 0 {
		return h
	}
	for row := 1; row < RowCount(s); row++ {
		if cells := RowAt(s, row); len(cells) > 0 && cellAt(cells, column) != "0" {
			return h
		}
	}

	cells := slices.Clone(RowAt(s, 0))
	cells[column] = KeptName(cells[column])
	if other := newHeadings(0, cells, names); other != nil && other.Index(Code) >= 0 {
		other.Sure = h.Sure
		return other
	}
	return h
}
