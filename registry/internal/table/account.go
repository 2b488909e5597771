package table

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

// Cause is why a cell that is not empty cannot be read.
type Cause string

// The causes of [Unread].
const (
	NoText      Cause = "no_text"      // a picture or another object
	NoMemoFile  Cause = "no_memo_file" // beside a dBASE table
	TooLong     Cause = "too_long"     // a memo beyond the limit of a cell
	Broken      Cause = "broken"       // no value of its type, or a memo that its file does not have
	UnknownType Cause = "unknown_type"

	Undecodable Cause = "undecodable" // bytes that are not in the encoding of the table
	HasNUL      Cause = "nul"         // within its text
)

// Unread is the cells of a column that cannot be read for one cause. [Sheet.Rows] has what could be read of them.
type Unread struct {
	Column int
	Cause  Cause
	Rows   []int // from 0, ascending
}

// Has reports whether the cell of a row is among them.
func (u *Unread) Has(row int) bool {
	_, found := slices.BinarySearch(u.Rows, row)
	return found
}

// The reasons for which a record of a dBASE table is no row of its sheet.
const (
	Deleted    Reason = "deleted"
	Uncounted  Reason = "uncounted"  // it lies behind the last that the header counts
	Unreadable Reason = "unreadable" // it has nothing but cells that cannot be read
)

// gaps is what the rows of a sheet do not show of its file.
type gaps struct {
	unread  []Unread
	omitted []Skipped
	widths  []int32 // in separated text: how many cells each row has, empty ones too

	withNUL map[rowText]string // the cells that have lost NUL characters, as their file has them
}

// rowText is a value in a row.
type rowText struct {
	row  int
	text string
}

// WithNUL returns a value of e with the NUL characters that its cell has in the file, as releases up to 0.5 read it.
func (e *Entry) WithNUL(value string) string { return cmp.Or(e.withNUL[rowText{e.Row, value}], value) }

func (b *builder) keepNUL(row int, value, raw string) error {
	if b.sheet.withNUL == nil {
		b.sheet.withNUL = map[rowText]string{}
	}
	b.sheet.withNUL[rowText{row, strings.TrimSpace(value)}] = strings.TrimSpace(raw)
	return b.budget.Spend(len(raw) + 3*cellHeader)
}

// UnreadOf returns the cells of a sheet that cannot be read.
func UnreadOf(s *Sheet) []Unread { return s.unread }

// setRead is set for a value that may have a cause.
func (b *builder) setRead(row, column int, value string, cause Cause) error {
	if err := b.set(row, column, value); err != nil || cause == "" {
		return err
	}
	return b.markUnread(row, column, cause)
}

// legible returns a value without NUL characters, and why it is not what its file has. NUL characters around a text only fill its field.
func (b *builder) legible(value string) (_ string, cause Cause) {
	if !b.asRelease05 && strings.IndexByte(value, 0) >= 0 {
		if value = strings.Trim(value, " \x00"); strings.IndexByte(value, 0) >= 0 {
			value, cause = strings.ReplaceAll(value, "\x00", ""), HasNUL
		}
	}
	if b.transcoded && strings.Contains(value, replacement) {
		cause = Undecodable
	}
	return value, cause
}

// repeatUnread notes that a cell has taken its value from another, which may be unread.
func (s *Sheet) repeatUnread(from, to, column int) {
	for i := range s.unread {
		if u := &s.unread[i]; u.Column == column && u.Has(from) {
			u.add(to)
		}
	}
}

func (u *Unread) add(row int) {
	if at, found := slices.BinarySearch(u.Rows, row); !found {
		u.Rows = slices.Insert(u.Rows, at, row)
	}
}

func (b *builder) markUnread(row, column int, cause Cause) error {
	all := &b.sheet.unread
	key := unreadKey{column, cause}
	at, ok := b.unreadAt[key]
	if !ok {
		if b.unreadAt == nil {
			b.unreadAt = map[unreadKey]int{}
		}
		at, b.unreadAt[key], *all = len(*all), len(*all), append(*all, Unread{Column: column, Cause: cause})
	}
	(*all)[at].add(row)
	return b.budget.Spend(cellHeader)
}

type unreadKey struct {
	column int
	cause  Cause
}

func (b *builder) omit(row int, reason Reason) error {
	b.sheet.omitted = append(b.sheet.omitted, Skipped{row, reason})
	return b.budget.Spend(rowHeader)
}

// setWidth notes how many cells a row of separated text has. Rows behind the last that is not empty need none.
func (b *builder) setWidth(row, cells int) {
	if row >= RowCount(&b.sheet) {
		return
	}
	widths := b.sheet.widths[:min(row, len(b.sheet.widths))]
	b.sheet.widths = append(append(widths, make([]int32, row-len(widths))...), int32(cells))
}

// KeepRows makes the layouts of sheets fit for an import, which has to account for each cell: a row that says anything of its own is an
// entry even without a title, and rows that differ in who may see them are never one entry.
func KeepRows(sheets []Sheet) {
	for i := range sheets {
		sheets[i].keepsRows = true
	}
}

// prefilled are the elements that a form has in rows which were not used.
var prefilled = []string{Sequence, ItemNumber, Fonds, Year, Retention, VolumeCode, "目录号", "案卷号", "盒号", "机构或问题"}

// saysMore reports whether a row below h has more than a form has beforehand, or a database has in a new record.
func (s *Sheet) saysMore(h *Headings, row int) bool {
	for column, cell := range RowAt(s, row) {
		element := ""
		if column < len(h.Columns) {
			element = h.Columns[column].Element
		}
		switch cell = strings.TrimSpace(cell); {
		case typed.IsPlaceholder(cell), cell == "0", cell == "F", slices.Contains(prefilled, element):
		case element == Level && typed.ParseLevel(cell) == typed.Public:
		default:
			return true
		}
	}
	return slices.ContainsFunc(s.unread, func(u Unread) bool { return u.Has(row) })
}

// decisive are the elements that say where an item belongs and who may see it, beyond those that the rows of one item always share.
var decisive = []string{Level, Fonds, Year, VolumeCode, Opening, TradeSecret, "保密期限"}

// contradicts reports whether e says something else than the entry above it in a decisive column. 是 under 是否涉密 does not count,
// since it makes the whole item a question.
func (e *Entry) contradicts(above *Entry) bool {
	for column, c := range e.Columns {
		if !e.differs(above, column) {
			continue
		}
		if level, isLevel := typed.LevelOf(c.Heading, e.Cells[column]); slices.Contains(decisive, c.Element) || isLevel && !level.Classified() {
			return true
		}
	}
	return false
}

// LaterRow is a further row of an item, with only the cells that say more than those of its first row.
type LaterRow struct {
	Entry
	File string
}

func (e *Entry) asLaterRow(first *Entry) LaterRow {
	later := LaterRow{Entry{Headings: e.Headings, Row: e.Row, Cells: make([]string, len(e.Cells))}, e.Value(FileName)}
	for column, cell := range e.Cells {
		if column != e.columnIn(e.Cells, FileName) && e.differs(first, column) {
			later.Cells[column] = strings.TrimSpace(cell)
		}
	}
	return later
}

// differs reports whether e has a value in a column, and another one than first.
func (e *Entry) differs(first *Entry, column int) bool {
	cell := strings.TrimSpace(cellAt(e.Cells, column))
	return !typed.IsPlaceholder(cell) && cell != strings.TrimSpace(cellAt(first.Cells, column))
}

// account notes in l what the rows of s do not show.
func (l *Layout) account(s *Sheet) {
	l.Unread, l.Omitted = s.unread, s.omitted
	if len(s.widths) == 0 {
		return
	}
	width := func(row int) int {
		if row >= len(s.widths) {
			return len(RowAt(s, row))
		}
		return max(int(s.widths[row]), len(RowAt(s, row)))
	}

	// What all of several rows have beyond the headings is a column without one, or a separator at the end of each line.
	const several = 3
	least := 0
	for i := 0; l.Len() >= several && i < l.Len(); i++ {
		if w := width(l.Entry(i).Row); i == 0 || w < least {
			least = w
		}
	}

	for i := range l.Len() {
		h := l.Entry(i).Headings
		most := max(width(h.Row), width(h.LastRow), least)
		for e := range l.Entry(i).Rows() {
			if width(e.Row) > most {
				l.Overlong = append(l.Overlong, e.Row)
			}
		}
	}
}

// Rows yields e and its later rows.
func (e *Entry) Rows() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for i, more := 0, yield(e); more && i < len(e.Later); i++ {
			more = yield(&e.Later[i].Entry)
		}
	}
}

// IsTitle reports whether a line above the headings is a title, or says something of all entries, and so is no entry that went astray.
func IsTitle(cells []string) bool {
	return filled(cells) <= 2 || readStated(cells, nil, map[string]string{})
}
