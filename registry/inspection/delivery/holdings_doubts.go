package delivery

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Doubt is a cell that a submission may have, but that an import does not read without a person.
type Doubt struct {
	Element, Heading, Value string

	// Rival is the heading of a column that has another value for the element, and as good a claim to it. Without one, the value is a date
	// that can be read in two ways, or else a [CodedValue] that is unread.
	Rival string
}

// singleValued are the elements that identify an item or decide on its retention.
var singleValued = []string{table.Code, table.VolumeCode, table.Title, table.Fonds, table.Date, table.Year, table.Retention}

// Doubts returns those about entry n, after [Holdings.MapValues].
func (h *Holdings) Doubts(n int) (all []Doubt) {
	for _, v := range h.values.of(n) {
		if v.Unread() {
			all = append(all, Doubt{Element: v.Element, Heading: v.Heading, Value: v.Value})
		}
	}

	e := h.Entry(n)
	if date := e.Value(table.Date); h.values.shortYears && mayHaveShortYear(date) && isDate(date) { // 200305 beside 190506
		all = append(all, Doubt{Element: table.Date, Heading: e.Columns[e.Index(table.Date)].Heading, Value: date})
	}

	for best, other := range e.Ties() {
		c := &e.Columns[best]
		if slices.Contains(singleValued, c.Element) && !sayTheSame(c.Element, e.Cells[best], e.Cells[other]) {
			all = append(all, Doubt{Element: c.Element, Heading: c.Heading, Value: e.Cells[best], Rival: e.Columns[other].Heading})
		}
	}
	return all
}

func sayTheSame(element, a, b string) bool {
	switch element {
	case table.Date: // only the year counts for a term
		x, _ := typed.ParseDate(a)
		y, _ := typed.ParseDate(b)
		return x.Year == y.Year
	case table.Retention:
		x, _ := typed.ParseTerm(a)
		y, _ := typed.ParseTerm(b)
		return x == y
	}

	x, _ := normalised(element, a)
	y, _ := normalised(element, b)
	return typed.Compact(x) == typed.Compact(y)
}

func mayHaveShortYear(date string) bool {
	if len(date) != len("060102") {
		return false
	}
	_, err := time.Parse("060102", date)
	return err == nil
}

func isDate(v string) bool {
	_, advice := normalised(table.Date, v)
	return advice == ""
}

// doubtedLevel quotes a value of entry n under a secrecy heading that is not understood, or returns "".
func (h *Holdings) doubtedLevel(n int) string {
	for _, v := range h.values.of(n) {
		if v.Element == table.Level && v.Unread() {
			return secrecy.Quote(v.Heading, v.Value)
		}
	}
	return ""
}

var (
	secretRemark = regexp.MustCompile(`涉密|密件`)
	notSecret    = regexp.MustCompile(`[非不未无](?:含|属于?|是)?(?:涉密|密件)|加密件`)
)

// remarkedLevel quotes a remark that calls its row classified, or a cell that is nothing but such a word; "" if there is none.
func remarkedLevel(e *table.Entry) string {
	for column, cell := range e.Cells[:min(len(e.Cells), len(e.Columns))] {
		c := &e.Columns[column]
		if !strings.Contains(cell, "密") || c.Element == table.Title {
			continue
		}

		isRemark := c.Element == "备注" || strings.HasSuffix(c.Heading, "说明") || strings.HasSuffix(c.Heading, "备注")
		word := secretRemark.FindString(notSecret.ReplaceAllString(cell, ""))
		if level := typed.ParseLevel(cell); isRemark && word == "" && level.Classified() {
			word = levelWords[level]
		}
		if word != "" && (isRemark || word == typed.Compact(cell)) {
			return secrecy.Quote(c.Heading, word)
		}
	}
	return ""
}

var codedLevel = regexp.MustCompile(`(密级|是否涉密)[:\s]+(-?[0-9A-Za-z]{1,3})(?:\s|$)`)

// codedLevelIn quotes a code behind a label for the secrecy level in some lines, as in 密级：2, or returns "".
func codedLevelIn(lines [][]string) string {
	for _, cells := range lines {
		for _, m := range codedLevel.FindAllStringSubmatch(typed.Narrow(strings.Join(cells, " ")), -1) {
			if level, _ := typed.LevelOf(m[1], m[2]); level == typed.UnknownLevel || level.Classified() {
				return secrecy.Quote(m[1], m[2])
			}
		}
	}
	return ""
}
