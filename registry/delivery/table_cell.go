package delivery

import (
	"regexp"

	"dengbei/registry/internal/table"
	"dengbei/registry/typed"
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
