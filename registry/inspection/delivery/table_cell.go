package delivery

import (
	"regexp"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// yearlessDate matches a date whose year is illegible, unknown (DA/T 18), or that of a reign.
var yearlessDate = regexp.MustCompile(`^\[?(?:[0-9]{0,3}□|0000[0-9]{4}\]?$|清?(?:顺治|康熙|雍正|乾隆|嘉庆|道光|咸丰|同治|光绪|宣统))`)

// held returns the name and the value with which an item holds a cell. A cell that does not say its column's element is kept under its heading.
func (r *row) held(column int) (name, value string) {
	c, cell := &r.Columns[column], r.Cells[column]
	switch {
	case r.catalogue.imported: // it has them so already
	case c.Element == table.Opening:
		return c.Element, heldOpening(c.Heading, cell)
	case c.Element == table.Date && yearlessDate.MatchString(cell) && !typed.IsEmptyDate(cell), r.GivesWay(column) && r.misleads(column):
		return table.KeptName(c.Heading), cell
	}
	return c.Element, cell
}

// misleads reports whether a cell that gives way would do harm as a further value of its element. Readers take an element's first value.
func (r *row) misleads(column int) bool {
	element := r.Columns[column].Element
	best := r.Index(element)
	if best >= len(r.Cells) || typed.IsPlaceholder(r.Cells[best]) {
		return true
	}

	own, advice := normalised(element, r.Cells[column])
	counting, _ := normalised(element, r.Cells[best])
	return advice != "" || column < best && own != counting
}

// add gives an item the value of a cell, and notes what is wrong with it.
func (l *listing) add(r *row, it *Item, name, cell string, column int) {
	cell = strings.TrimSpace(strings.ReplaceAll(cell, "\r\n", "\n"))
	lenient := l.onlyWarns(r, column)
	if lenient && len(cell) > intake.MaxTextBytes && name != table.Level {
		l.cellAt("cell_long", r, column, name)
		return
	}
	e, ok := l.element(r.catalogue.path, name, cell)
	if !ok {
		return
	}

	coded := !it.imported && isCode(e)
	switch v, advice := normalised(name, e.Value); {
	case coded: // it stays as it is written, and items report it
	case advice == "":
		e.Value = v
	case lenient && e.Value == "0": // the empty value of a numeric field
		return
	default:
		l.cellAt("cell_value", r, column, name, "value", e.Value, "example", advice)
		if lenient {
			e.Name = table.KeptName(name)
		}
	}

	if e.Value != "" {
		it.Metadata = append(it.Metadata, e)
	}
	if coded || lenient {
		it.Advisory = append(it.Advisory, e.Name)
	}
}

// isCode reports a term or a secrecy level whose meaning only its sender knows.
func isCode(e intake.Element) bool {
	return e.Name == table.Retention && typed.StatedTerm(e.Value) == typed.Ambiguous || e.Name == table.Level && hasUnknownLevel(e)
}

// onlyWarns reports a cell that cannot fail a delivery. Releases up to 0.4 accepted a table without reading its binary fields, and a
// unit cannot map their values. They did ask for a code and a title.
func (l *listing) onlyWarns(r *row, column int) bool {
	return !l.importing && table.IsBinary(r.Headings, column) && column != r.Index(table.Code) && column != r.Index(table.Title)
}
