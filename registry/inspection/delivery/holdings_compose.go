package delivery

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Composition makes the title or the file name of a row from several columns.
type Composition struct {
	Element string
	Pattern string // text with headings in braces, as {男方}与{女方}; {件号:4} fills a number to four digits
}

var composedPart = regexp.MustCompile(`\{([^{}:]+)(?::([0-9]{1,2}))?\}`)

// Name adds the parts whose headings are not known to the columns for [HoldingsFile.Read], so that the row of headings is found by them too.
func (c Composition) Name(columns map[string]string) {
	for i, part := range composedPart.FindAllStringSubmatch(c.Pattern, -1) {
		heading := typed.Compact(part[1])
		if _, named := columns[heading]; named || table.Names(columns).Element(heading) != "" {
			continue
		}
		if columns[heading] = ""; i == 0 && c.Element == table.Title { // a catalogue has a code or a title
			columns[heading] = table.Title
		}
	}
}

// Compose gives the entries a further column, which takes the place of any other for the element. It reports false, and changes nothing,
// if the sheet lacks a column of the pattern.
func (h *Holdings) Compose(c Composition) bool {
	parts, texts := composedPart.FindAllStringSubmatch(c.Pattern, -1), composedPart.Split(c.Pattern, -1)
	first := columnsOfParts(h.Headings, parts)
	if first == nil {
		return false
	}
	columns := map[*table.Headings][]int{h.Headings: first}
	h.Headings.AddColumn(c.Pattern, c.Element)

	values := make([]string, len(parts))
	for n := range h.Len() {
		e := h.Entry(n)
		if _, seen := columns[e.Headings]; !seen {
			if columns[e.Headings] = columnsOfParts(e.Headings, parts); columns[e.Headings] != nil {
				e.AddColumn(c.Pattern, c.Element)
			}
		}
		if columns[e.Headings] == nil {
			continue
		}

		at := len(e.Columns) - 1
		cells := slices.Concat(e.Cells, make([]string, max(at-len(e.Cells), 0)))
		for i, column := range columns[e.Headings] {
			values[i] = partValue(cells[column], parts[i][2])
		}
		e.Cells = slices.Insert(cells, at, c.fill(texts, values))
		h.row.sheet.Store(e)
	}
	return true
}

// columnsOfParts finds each part by its heading, or else by its element. It returns nil if one is not there.
func columnsOfParts(h *table.Headings, parts [][]string) (columns []int) {
	for _, part := range parts {
		name := typed.Compact(part[1])
		column := slices.IndexFunc(h.Columns, func(c table.Column) bool { return strings.EqualFold(typed.Compact(c.Heading), name) })
		if column < 0 {
			column = h.Index(name)
		}
		if column < 0 {
			return nil
		}
		columns = append(columns, column)
	}
	return columns
}

func partValue(cell, digits string) string {
	if cell = strings.TrimSpace(cell); typed.IsPlaceholder(cell) {
		return ""
	}
	if width, _ := strconv.Atoi(digits); len(cell) < width && strings.Trim(cell, "0123456789") == "" {
		return strings.Repeat("0", width-len(cell)) + cell
	}
	return cell
}

// fill puts values between texts, of which there is one more.
func (c Composition) fill(texts, values []string) string {
	if c.Element == table.FileName {
		return fillPaths(texts, values)
	}
	if strings.Join(values, "") == "" {
		return ""
	}

	text := texts[0]
	for i, v := range values {
		text += v + texts[i+1]
	}
	return strings.TrimSpace(text)
}

// fillPaths returns a line for each name in the last value. Without a name there is no path: that of the folder would take all its files.
func fillPaths(texts, values []string) string {
	last := len(values) - 1
	start := texts[0]
	for i, v := range values[:last] {
		start += v
		if next := texts[i+1]; start == "" || strings.HasSuffix(start, "/") || strings.HasSuffix(start, `\`) {
			start += strings.TrimLeft(next, `/\`)
		} else {
			start += next
		}
	}

	var paths []string
	for name := range strings.FieldsFuncSeq(values[last], func(c rune) bool { return strings.ContainsRune(";；|\r\n", c) }) {
		paths = append(paths, start+strings.TrimSpace(name)+texts[last+1])
	}
	return strings.Join(paths, "\n")
}
