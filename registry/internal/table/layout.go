package table

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

// maxHeadingRow is how many rows that are not empty may stand above the headings.
const maxHeadingRow = 50

// Column is a heading and what it stands for.
type Column struct {
	Heading string // as written, without blanks
	Element string // the heading itself if it is not Known; "" for a column without heading
	Known   bool
}

// Headings are the columns of the entries below them.
type Headings struct {
	Row, LastRow int // from 0; they differ for headings in two rows
	Columns      []Column
	// Stated is what the lines above say of all entries, such as 年度：2024, by element.
	Stated map[string]string
	// Sure is false if only one column is known.
	Sure  bool
	first map[string]int // column by element

	rivals *rivals // nil if no element has several columns
	binary []int   // see [IsBinary]

	withNUL map[rowText]string // see [Entry.WithNUL]
}

// Literal returns headings that each stand for the element of their own name.
func Literal(row int, cells []string) *Headings {
	h := &Headings{Row: row, LastRow: row, first: map[string]int{}}
	for column, cell := range cells {
		if h.Columns = append(h.Columns, Column{cell, cell, true}); h.Index(cell) < 0 {
			h.first[cell] = column
		}
	}
	return h
}

// Index returns the column of an element, or -1. Of several it is the first with the highest [precedence].
func (h *Headings) Index(element string) int {
	if column, ok := h.first[element]; ok {
		return column
	}
	return -1
}

// Entry is a row that describes something.
type Entry struct {
	*Headings
	Row   int      // from 0
	Cells []string // with the value from above in place of a ditto mark

	Section *Section   // see [Layout.SplitSections]
	Later   []LaterRow // of an item that has a row for each file. Cells has their files too
}

// Value returns what an entry says of an element, or else what is stated of all; "" for a placeholder.
func (e *Entry) Value(element string) string {
	if v := strings.TrimSpace(cellAt(e.Cells, e.columnIn(e.Cells, element))); !typed.IsPlaceholder(v) {
		return v
	}
	return e.Stated[element]
}

// Reason is why a row is no entry.
type Reason string

// The reasons of [Skipped].
const (
	Caption  Reason = "caption"  // a title, or a line about all entries
	Repeated Reason = "repeated" // the headings again
	Unused   Reason = "unused"   // numbered or prefilled, and describing nothing
	Total    Reason = "total"
	Footer   Reason = "footer" // signatures, notes and examples
)

// Skipped is a row that is not empty and no entry.
type Skipped struct {
	Row    int // from 0
	Reason Reason
}

// Layout is how a sheet was read as a catalogue.
type Layout struct {
	Headings []*Headings // each that differs from the one before; none if the sheet is no catalogue
	Entries  []Entry     // nil for a packed sheet
	Skipped  []Skipped

	Omitted  []Skipped // records of a database that are no rows of the sheet
	Unread   []Unread
	Overlong []int // rows of separated text with more cells than the headings, so that their values may be shifted; ascending

	packed *packedEntries
}

// Layout finds the headings of a catalogue, which have a column 档号 or 题名, and the entries below them. It replaces ditto marks in s.
func (s *Sheet) Layout(names Names) Layout {
	if l := s.layout(names, true); len(l.Headings) > 0 {
		return l
	}
	return s.layout(names, false)
}

func (s *Sheet) layout(names Names, sure bool) Layout {
	var (
		l        Layout
		current  *Headings
		stated   = map[string]string{}
		captions = map[string]bool{} // lines above the first headings, which come again on each page
		inNotes  bool
	)
	for row := 0; row < RowCount(s); row++ {
		cells := RowAt(s, row)
		if len(cells) == 0 {
			continue
		}
		if current == nil || mayBeHeadings(cells, current, names) {
			if h := s.headingsAt(row, names); h != nil && (h.Sure || !sure && current == nil) {
				h = s.withoutUnusedCode(h, names)
				h.Stated, h.binary, h.withNUL, inNotes = maps.Clone(stated), s.binary, s.withNUL, false
				l.add(h, current)
				current, row = h, h.LastRow
				continue
			}
		}
		reason := Caption
		switch {
		case current != nil:
			if reason = current.reason(s.telling(current, cells), names, captions, inNotes); reason == Unused && s.keepsRows && s.saysMore(current, row) {
				reason = ""
			}
		case len(l.Skipped) == maxHeadingRow:
			return Layout{}
		default:
			captions[typed.Compact(strings.Join(cells, ""))] = true
		}
		if inNotes = reason == Footer; reason == "" {
			l.Entries = append(l.Entries, Entry{Headings: current, Row: row, Cells: cells})
			l.fillDittos(s)
			l.joinFiles(s)
			l.pack(s, 1) // the next entry may need this one
			continue
		}
		if reason == Caption && readStated(cells, names, stated) && current != nil { // a section of another year or term
			section := *current
			section.Stated, current = maps.Clone(stated), &section
		}
		l.Skipped = append(l.Skipped, Skipped{row, reason})
	}
	if current == nil {
		return Layout{}
	}
	l.pack(s, 0)
	l.account(s)
	return l
}

func (l *Layout) add(h, before *Headings) {
	switch {
	case before != nil && slices.Equal(h.Columns, before.Columns):
		l.Skipped = append(l.Skipped, Skipped{h.Row, Repeated})
	case before != nil && len(l.Entries) == 0:
		l.Skipped = append(l.Skipped, Skipped{before.Row, Caption})
		l.Headings[0] = h
	default:
		l.Headings = append(l.Headings, h)
	}
}

func (l *Layout) fillDittos(s *Sheet) {
	n := len(l.Entries)
	if n < 2 {
		return
	}
	e, above := &l.Entries[n-1], &l.Entries[n-2]
	for column, cell := range e.Cells {
		if isDitto(cell) && column < len(e.Columns) && e.Columns[column].Element != Code {
			e.Cells[column] = cellAt(above.Cells, above.Index(e.Columns[column].Element))
			s.setRow(e.Row, e.Cells)
			s.repeatUnread(above.Row, e.Row, column)
		}
	}
}

// joinFiles makes one entry of two rows that are the same item with another file, as where the item's cells are merged beside a row for each file.
func (l *Layout) joinFiles(s *Sheet) {
	n := len(l.Entries)
	if n < 2 {
		return
	}
	e, above := &l.Entries[n-1], &l.Entries[n-2]
	file, others := e.Value(FileName), above.Value(FileName)
	differs := func(element string) bool {
		return e.Value(element) != above.Value(element) && !s.differsByFile(e, element)
	}
	if file == "" || others == "" || file == others || e.Headings != above.Headings || len(others) > maxCellBytes/2 || e.Value(Code)+e.Value(Sequence) == "" ||
		slices.ContainsFunc([]string{Code, Sequence, ItemNumber, Title, Number, Date, Retention, Level}, differs) {
		return
	}
	if s.keepsRows && e.contradicts(above) {
		return
	}
	above.Later = append(above.Later, e.asLaterRow(above))
	above.Cells[above.Index(FileName)], l.Entries = others+"\n"+file, l.Entries[:n-1]
	s.setRow(above.Row, above.Cells)
}

// isDitto reports a cell that stands for the one above it.
func isDitto(cell string) bool {
	if len(cell) > 16 {
		return false
	}
	switch typed.Compact(cell) {
	case "同上", "同前", "(同上)", "同上。", "〃", "″", "々", `"`, "”", "“", "''", "〞":
		return true
	}
	return false
}

func isDigit(c rune) bool { return c >= '0' && c <= '9' || c >= '０' && c <= '９' }

func hasDigit(s string) bool { return strings.ContainsFunc(s, isDigit) }

// mayBeHeadings is the quick test that most entries fail: they have a number, a code or a date.
func mayBeHeadings(cells []string, current *Headings, names Names) bool {
	for column, cell := range cells {
		if hasDigit(cell) && (column >= len(current.Columns) || !hasDigit(current.Columns[column].Heading)) {
			return false
		}
	}
	return slices.ContainsFunc(cells[:min(len(cells), 32)], func(cell string) bool { return names.Element(cell) != "" })
}

// headingsAt returns the headings that begin in a row, or nil.
func (s *Sheet) headingsAt(row int, names Names) *Headings {
	top := RowAt(s, row)
	h := newHeadings(row, top, names)
	if row+1 < RowCount(s) && filled(top) > 1 {
		below := RowAt(s, row+1)
		both := newHeadings(row, joinHeadings(top, below, names), names)
		if both != nil && both.Sure && isLowerHalf(top, below, names) && (h != nil || len(both.first) > filled(below) && !readStated(top, names, map[string]string{})) {
			both.LastRow = row + 1
			return both
		}
	}
	return h
}

// isLowerHalf reports whether below continues the headings in top: it names elements, and has no value under 档号, 题名 or 序号.
func isLowerHalf(top, below []string, names Names) bool {
	for column, cell := range below {
		above := cellAt(top, column)
		if cell == "" || cell == above || names.Element(cell) != "" {
			continue
		}
		if e := names.Element(above); e == Code || e == Title || e == Sequence || hasDigit(cell) {
			return false
		}
	}
	return known(below, names) > 0
}

// joinHeadings makes one heading of each two: 文件 above 编号 is 文件编号, and 来源 above 责任者 is 责任者.
func joinHeadings(top, below []string, names Names) []string {
	joined, group := make([]string, max(len(top), len(below))), ""
	for column := range joined {
		upper, lower := cellAt(top, column), cellAt(below, column)
		group = cmp.Or(upper, group)
		switch {
		case lower == "" || lower == upper:
			joined[column] = upper
		case names.Element(group+lower) != "":
			joined[column] = group + lower
		case names.Element(lower) == "" && names.Element(upper) != "":
			joined[column] = upper
		default:
			joined[column] = lower
		}
	}
	return joined
}

func filled(cells []string) (n int) {
	for _, cell := range cells {
		if cell != "" {
			n++
		}
	}
	return n
}

// newHeadings returns nil unless cells name 档号 or 题名 and another column, and are no line of labels with their values.
func newHeadings(row int, cells []string, names Names) *Headings {
	h := &Headings{Row: row, LastRow: row, Columns: make([]Column, len(cells)), first: map[string]int{}}
	meanings, strong := make([]meaning, len(cells)), map[string]bool{}
	for column, cell := range cells {
		meanings[column] = names.meaning(cell)
		strong[meanings[column].element] = strong[meanings[column].element] || !meanings[column].weak
	}
	knownCells, values := 0, 0
	for column, m := range meanings {
		c := Column{Heading: strings.Join(strings.Fields(cells[column]), ""), Element: m.element, Known: m.element != ""}
		if _, taken := h.first[m.element]; m.weak && (strong[m.element] || taken) {
			c.Known = false
		}
		if c.Known {
			knownCells++
		} else if c.Element = c.Heading; m.element == "" && hasDigit(c.Heading) {
			values++
		}
		if _, taken := h.first[c.Element]; !taken && c.Element != "" {
			h.first[c.Element] = column
		}
		h.Columns[column] = c
	}
	if h.Index(Code) < 0 && h.Index(Title) < 0 || filled(cells) < 2 || values > 0 && knownCells <= 2*values {
		return nil
	}
	h.rankRivals(names)
	h.Sure = knownCells >= 3 || knownCells == 2 && filled(cells) <= 4
	return h
}

var (
	totalCell  = regexp.MustCompile(`^(?:(?:本页|本卷|本盒|以上)?(?:合计|总计|小计|共计|累计|总数|总共|总页数|总件数)[:(]?(?:共?[0-9,]+[件页卷份条盒]?[,;、)]*)*|(?:本[页卷盒表]|以上|合计)?共有?[0-9一二三四五六七八九十百]+[件页卷份条盒].{0,20})$`)
	footerCell = regexp.MustCompile(`^(?:(?:填表|填报|制表|编制|审核|复核|审批|批准|移交|接收|经办|负责|整理|立卷|检查|校对|录入|著录|监交|联系|单位|部门|分管|主管|打印|导出)` +
		`(?:人|人员|者|单位|部门|负责人|领导|日期|时间|电话|名称)?(?:签字|签名|盖章|签章)?(?:\([^)]*\))?(?::.*)?|` +
		`(?:注|备注|说明|注意|注意事项|填表说明|填写说明|示例|样例|例|例如|如)(?::.*)?|\(?(?:以下空白|以下无内容|盖章|公章|签字|必填|选填)\)?|[0-9]*年月日|第[0-9]+页.{0,8})$`)
	labelled = regexp.MustCompile(`([^\s:,;、]+)\s*:\s*([^\s:,;、]*)`)
)

// reason tells why a row below h is no entry, or "" if it is one.
func (h *Headings) reason(cells []string, names Names, captions map[string]bool, inNotes bool) Reason {
	if filled(cells) == 0 {
		return Unused
	}
	get := func(element string) string {
		if v := cellAt(cells, h.columnIn(cells, element)); !typed.IsPlaceholder(v) {
			return typed.Compact(v)
		}
		return ""
	}
	code, title, file := get(Code), get(Title), get(FileName)
	first := typed.Compact(cells[slices.IndexFunc(cells, func(cell string) bool { return cell != "" })])
	if strings.HasPrefix(first, "示例") || strings.HasPrefix(first, "样例") || first == "例" {
		if first == get(Sequence) || first == get(ItemNumber) {
			return Footer
		}
	}
	// What has a title and a code or a file is an entry, whatever its words: a document may be called 说明.
	remark := func(s string) bool { return s == "" || totalCell.MatchString(s) || footerCell.MatchString(s) }
	if title != "" && (hasDigit(code) && !remark(code) || !remark(file)) {
		return ""
	}
	numbered := strings.TrimFunc(first, isDigit) == ""
	isLabel := (first != title || filled(cells) == 1) && strings.Contains(first, ":") || first != title && !numbered && names.Element(first) != ""
	switch {
	case !numbered && totalCell.MatchString(first), code == "" && totalCell.MatchString(title):
		return Total
	case !numbered && footerCell.MatchString(first) && (first != title || filled(cells) == 1 || strings.Contains(first, ":")), inNotes && filled(cells) == 1 && !numbered && first != title:
		return Footer
	case !numbered && (captions[typed.Compact(strings.Join(cells, ""))] || isLabel && readStated(cells, names, map[string]string{})):
		return Caption
	case code == first && filled(cells) == 1 && len(h.Columns) > 2 && !hasDigit(code): // the name of a section
		return Caption
	case code != "" || title != "" || file != "" || get(Number) != "" || get(Date) != "":
		return ""
	case !numbered && filled(cells) == 1:
		return Caption
	}
	return Unused
}

// readStated adds to stated what a line says of all entries, as 年度：2024 or as a label with its value in the next cell. It reports whether there is any.
func readStated(cells []string, names Names, stated map[string]string) (found bool) {
	state := func(label, value string) {
		element, ok := names.Element(label), false
		switch value = strings.TrimSpace(value); element {
		case Year:
			_, ok = typed.ParseYear(value)
		case Retention:
			_, ok = typed.ParseTerm(value)
		case Level:
			ok = value != "" && typed.ParseLevel(value) != typed.UnknownLevel
		case Code:
			element, ok = VolumeCode, hasDigit(value)
		case Fonds, VolumeCode, "案卷号", "目录号", "盒号":
			ok = hasDigit(value) && !strings.ContainsAny(value, ":：")
		}
		if ok {
			stated[element], found = value, true
		}
	}
	cells = slices.DeleteFunc(slices.Clone(cells), func(cell string) bool { return cell == "" })
	for i, cell := range cells {
		state(cell, cellAt(cells, i+1))
		for _, m := range labelled.FindAllStringSubmatch(typed.Narrow(cell), 16) {
			state(m[1], m[2])
		}
	}
	return found
}
