package table

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"dengbei/registry/text/typed"
)

// Elements of which the strictest column counts, and not one of them. [Level] is another.
const (
	Opening     = "开放利用意见"
	TradeSecret = "商业秘密"
)

// precedence decides between the columns of one element.
type precedence int

const (
	broadHeading precedence = iota // it may be about something else: the 期限 of a contract, or the title of the volume
	usualHeading
	exactHeading // the element's name, or one that the unit has mapped
)

// rivals are the columns that have the element of another.
type rivals struct {
	precedence map[int]precedence // by column
	displaced  map[string]int     // by element: its first column, if a later one takes precedence
}

func isAbbreviation(heading string) bool { return len(heading) == utf8.RuneCountInString(heading) }

func precedenceOf(c Column, names Names) precedence {
	key, mapped := typed.Heading(c.Heading), names[c.Heading] != ""
	switch {
	case key == c.Element, mapped && !isAbbreviation(key):
		return exactHeading
	case key == "期限", key == "qx", c.Element == Title && (strings.HasPrefix(key, "案卷") || strings.HasPrefix(key, "aj")):
		return broadHeading
	case mapped:
		return exactHeading
	}
	return usualHeading
}

// rankRivals chooses the column of each element that has several.
func (h *Headings) rankRivals(names Names) {
	for column, c := range h.Columns {
		best := h.Index(c.Element)
		if !c.Known || best == column || c.Element == Level || c.Element == Opening || c.Element == TradeSecret {
			continue
		}
		if h.rivals == nil {
			h.rivals = &rivals{map[int]precedence{}, map[string]int{}}
		}

		ranks := h.rivals.precedence
		ranks[best], ranks[column] = precedenceOf(h.Columns[best], names), precedenceOf(c, names)
		if ranks[column] <= ranks[best] {
			continue
		}
		if _, ok := h.rivals.displaced[c.Element]; !ok {
			h.rivals.displaced[c.Element] = best
		}
		h.first[c.Element] = column
	}
}

// columnIn is [Headings.Index] for one row, in which a displaced column stands in for an empty cell.
func (h *Headings) columnIn(cells []string, element string) int {
	best := h.Index(element)
	if h.rivals == nil {
		return best
	}

	if first, ok := h.rivals.displaced[element]; ok && typed.IsPlaceholder(cellAt(cells, best)) && !h.isOtherTerm(cells, first) {
		return first
	}
	return best
}

// isOtherTerm reports years under a broad heading. They must not stand in for a retention term that is left empty.
func (h *Headings) isOtherTerm(cells []string, column int) bool {
	if h.Columns[column].Element != Retention || h.rivals.precedence[column] != broadHeading {
		return false
	}
	term, _ := typed.ParseTerm(cellAt(cells, column))
	return term > 0
}

// GivesWay reports whether a cell does not say its column's element, since a column that takes precedence does.
func (e *Entry) GivesWay(column int) bool {
	if e.rivals == nil {
		return false
	}

	own, ok := e.rivals.precedence[column]
	best := e.Index(e.Columns[column].Element)
	return ok && own < e.rivals.precedence[best] && (!typed.IsPlaceholder(cellAt(e.Cells, best)) || e.isOtherTerm(e.Cells, column))
}

// Ties yields the column of an element with each other one that has the same precedence, if the entry has filled both.
func (e *Entry) Ties() iter.Seq2[int, int] {
	return func(yield func(best, other int) bool) {
		for column := 0; e.rivals != nil && column < len(e.Columns); column++ {
			own, ok := e.rivals.precedence[column]
			best := e.Index(e.Columns[column].Element)
			if !ok || best < 0 || best == column || own != e.rivals.precedence[best] {
				continue
			}
			if !typed.IsPlaceholder(cellAt(e.Cells, best)) && !typed.IsPlaceholder(cellAt(e.Cells, column)) && !yield(best, column) {
				return
			}
		}
	}
}

// AddColumn adds a column as the only one of an element. Those that had it are kept under their headings.
func (h *Headings) AddColumn(heading, element string) {
	h.Columns, h.first = slices.Clone(h.Columns), maps.Clone(h.first) // the sections of a sheet share them
	if h.rivals != nil {
		h.rivals = &rivals{maps.Clone(h.rivals.precedence), maps.Clone(h.rivals.displaced)}
		delete(h.rivals.displaced, element)
	}

	for column := range h.Columns {
		if c := &h.Columns[column]; c.Element == element {
			c.Element, c.Known = KeptName(c.Heading), false
			if h.rivals != nil {
				delete(h.rivals.precedence, column)
			}
		}
	}
	h.first[element], h.Columns = len(h.Columns), append(h.Columns, Column{Heading: heading, Element: element, Known: true})
}
