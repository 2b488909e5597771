package delivery

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// elementOriginal is under which an item keeps a value that was mapped to another, as "BGQX=1".
const elementOriginal = "原表取值"

// noTerm is the meaning of a code that stands for no retention term.
const noTerm = "不详"

// CodedValue is a distinct value in a column for the retention term, the secrecy level, the opening opinion or a trade secret.
type CodedValue struct {
	Element, Heading string
	Value            string // "" stands for the empty cells
	Means            string // "" if it is empty, unknown or ambiguous
	Rows             int
	Mapped           bool
	Fixed            bool // it is empty, or a level that is recognised, and cannot be mapped

	replaced bool // its cells have Means in its place
}

// Unread reports a value whose rows have to wait until it is mapped.
func (v *CodedValue) Unread() bool { return v.Value != "" && v.Means == "" }

// Meaning returns what a value of this element can be mapped to in its one spelling, or "" if that is not understood itself.
func (v *CodedValue) Meaning(text string) string {
	if text = typed.Compact(text); v.Element == table.Retention && text == noTerm {
		return noTerm
	}
	return meaningOf(v.Element, v.Element, text)
}

var levelWords = map[typed.Level]string{
	typed.Public: "公开", typed.Restricted: "内部", typed.TradeSecret: "商业秘密", typed.Secret: "秘密", typed.Confidential: "机密", typed.TopSecret: "绝密",
}

func meaningOf(element, heading, v string) string {
	if typed.IsPlaceholder(v) {
		return ""
	}

	switch element {
	case table.Retention:
		if term := typed.StatedTerm(v); term != typed.Ambiguous {
			return term.String()
		}
	case table.Opening:
		return openingWord(heading, v)
	case table.Level:
		level, named := typed.LevelOf(heading, v)
		if !named {
			level = typed.ParseLevel(v)
		}
		if yes, _ := typed.ParseYesNo(v); yes && level.Classified() {
			return "涉密"
		}
		return levelWords[level]
	case table.TradeSecret:
		if yes, ok := typed.ParseYesNo(v); yes || typed.ParseLevel(v) == typed.TradeSecret {
			return "是"
		} else if ok {
			return "否"
		}
	}
	return ""
}

// aboutLevel matches headings such as 密级期限, whose values are no levels.
var aboutLevel = regexp.MustCompile(`(?:期限|年限|日期|时间|依据|原因|理由|人|单位|机关)$`)

// codedElement returns the element of a column with coded values, or "".
func codedElement(c table.Column) string {
	switch {
	case c.Element == table.Level, c.Element == table.Retention, c.Element == table.Opening, c.Element == table.TradeSecret:
		return c.Element
	case typed.NamesLevel(c.Heading) && !aboutLevel.MatchString(typed.Heading(c.Heading)):
		return table.Level
	}
	return ""
}

// readsAsMeant reports whether the reader gives a value the meaning that it is mapped to. Its item then stays as release 0.4 described it.
func (v *CodedValue) readsAsMeant(c table.Column) bool {
	switch v.Element {
	case table.Retention:
		term, ok := typed.ParseTerm(v.Value)
		return ok && term.String() == v.Means
	case table.Opening:
		return opens(heldOpening(c.Heading, v.Value)) == (v.Means == wordOpen)
	case table.Level:
		return c.Element != table.Level && v.Means == levelWords[typed.Restricted]
	}
	return v.Means == "是"
}

// statedColumn stands for the lines above the headings.
const statedColumn = -1

// codedValues has the values of a sheet that are unread or replaced, by column and entry.
type codedValues struct {
	byColumn map[int][]*CodedValue
	columns  []int // its keys, in order

	shortYears bool // a date has six digits of which only two can be the year
}

func (c *codedValues) of(n int) (all []*CodedValue) {
	for _, column := range c.columns {
		if v := c.byColumn[column][n]; v != nil {
			all = append(all, v)
		}
	}
	return all
}

func (c *codedValues) originals(n int) (all []intake.Element) {
	for _, v := range c.of(n) {
		if v.replaced {
			all = append(all, intake.Element{Name: elementOriginal, Value: v.Heading + "=" + v.Value})
		}
	}
	return all
}

// valueMapper is one run of [Holdings.MapValues].
type valueMapper struct {
	*Holdings
	means    func(*CodedValue) string
	elements map[*table.Headings][]string // see [codedElement], by column
	distinct map[[2]string]*CodedValue    // by heading and value
	all      []*CodedValue
	stated   map[*table.Headings]*CodedValue
}

// MapValues asks means what each distinct value stands for, and puts that into its cells. means returns a [CodedValue.Meaning], or "" to
// leave it as it is read. The values are returned in the order of their first rows; of a classified row only the level and what is mapped count.
// It is called once, before anything else reads the entries.
func (h *Holdings) MapValues(means func(*CodedValue) string) []*CodedValue {
	m := &valueMapper{Holdings: h, means: means, elements: map[*table.Headings][]string{}, distinct: map[[2]string]*CodedValue{},
		stated: map[*table.Headings]*CodedValue{}}
	h.values.byColumn = map[int][]*CodedValue{}

	for n := 0; n < h.Len() && h.listing.ctx.Err() == nil; n++ {
		m.count(n, m.mapEntry(n))
		date := h.Entry(n).Value(table.Date)
		h.values.shortYears = h.values.shortYears || mayHaveShortYear(date) && !isDate(date)
	}

	for headings, v := range m.stated {
		if headings.Stated[table.Retention] = v.Means; v.Means == noTerm {
			delete(headings.Stated, table.Retention)
		}
	}
	h.values.columns = slices.Sorted(maps.Keys(h.values.byColumn))
	return slices.DeleteFunc(m.all, func(v *CodedValue) bool { return v.Rows == 0 })
}

// mapEntry returns the values of entry n.
func (m *valueMapper) mapEntry(n int) (values []*CodedValue) {
	e := m.Entry(n)
	if m.elements[e.Headings] == nil {
		for _, c := range e.Columns {
			m.elements[e.Headings] = append(m.elements[e.Headings], codedElement(c))
		}
	}

	hasTerm := false
	for column, element := range m.elements[e.Headings] {
		if element == "" || e.GivesWay(column) {
			continue
		}
		cell := ""
		if column < len(e.Cells) && !typed.IsPlaceholder(e.Cells[column]) {
			cell = strings.TrimSpace(e.Cells[column])
		}

		v := m.value(n, column, element, e.Columns[column], cell)
		if v.replaced {
			e.Cells[column] = strings.TrimPrefix(v.Means, noTerm)
			m.row.sheet.Store(e)
		}
		values, hasTerm = append(values, v), hasTerm || element == table.Retention && cell != "" && v.Means != noTerm
	}

	if term := e.Stated[table.Retention]; term != "" && !hasTerm {
		v := m.value(n, statedColumn, table.Retention, table.Column{Heading: table.Retention, Element: table.Retention}, term)
		if values = append(values, v); v.replaced {
			m.stated[e.Headings] = v
		}
	}
	return values
}

// value returns the distinct value of a cell, and notes it for entry n if that has to know.
func (m *valueMapper) value(n, column int, element string, c table.Column, cell string) *CodedValue {
	v := m.distinct[[2]string{c.Heading, cell}]
	if v == nil {
		v = &CodedValue{Element: element, Heading: c.Heading, Value: cell, Means: meaningOf(element, c.Heading, cell)}
		v.Fixed = cell == "" || v.Means != "" && (element == table.Level || element == table.TradeSecret)
		if means := m.means(v); means != "" && !v.Fixed {
			v.Means, v.Mapped = means, true
			v.replaced = !v.readsAsMeant(c)
		}
		m.distinct[[2]string{c.Heading, cell}], m.all = v, append(m.all, v)
	}

	if byColumn := m.values.byColumn; v.replaced || v.Unread() {
		if byColumn[column] == nil {
			byColumn[column] = make([]*CodedValue, m.Len())
		}
		byColumn[column][n] = v
	}
	return v
}

// count adds entry n to the rows of its values. Those of a classified row could quote it, as when its cells are shifted.
func (m *valueMapper) count(n int, values []*CodedValue) {
	isClassified := func(v *CodedValue) bool { return v.Element == table.Level && typed.ParseLevel(v.Means).Classified() }
	declared := false
	if slices.ContainsFunc(values, isClassified) {
		declared, _ = m.Secrecy(n)
	}

	for _, v := range values {
		if isClassified(v) && !v.Mapped && !plainLevel.MatchString(v.Value) {
			v = m.value(n, statedColumn, table.Level, table.Column{Heading: v.Heading}, v.Means)
		}
		if !declared || v.Mapped || isClassified(v) {
			v.Rows++
		}
	}
}

// plainLevel matches a classified level without a remark.
var plainLevel = regexp.MustCompile(`^(?:[-.0-9A-Za-z]{1,12}|[是有√✓]|[秘机绝涉保]?密[级件]?(?:★[0-9]*[年月]?)?)$`)
