package delivery

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// HoldingsFile is a catalogue of an import.
type HoldingsFile struct {
	Name    string
	Content []byte
	Memo    []byte // the file beside it that has [HoldingsFile.MemoExtension]; nil if there is none

	// Packed keeps the cells compressed, for a catalogue of a million rows. Its entries are read with [Holdings.Entry].
	Packed bool

	// Stream takes the place of Content for a file that [StreamsHoldings]. It is read Packed.
	Stream *io.SectionReader
}

// StreamsHoldings reports whether a catalogue is XML, and so need not be held in memory.
func StreamsHoldings(file io.ReaderAt) (bool, error) {
	head, err := io.ReadAll(io.NewSectionReader(file, 0, table.StreamHeadBytes))
	return err == nil && table.IsXML(head), err
}

// MemoExtension returns ".dbt" or ".fpt" for a dBASE table with memo fields, and else "".
func (f HoldingsFile) MemoExtension() string { return table.MemoExtension(f.Content) }

// SkippedSheet is a sheet with notes, examples or lists to choose from, which is no catalogue.
type SkippedSheet struct {
	Name string
	Rows int // that are not empty
}

func skippedSheet(s *Sheet) SkippedSheet {
	skipped := SkippedSheet{Name: s.Name}
	for n := range table.RowCount(s) {
		if len(table.RowAt(s, n)) > 0 {
			skipped.Rows++
		}
	}
	return skipped
}

// mayHaveSecrets reports a sheet with an entry whose secrecy level is classified, or a code that may be mapped to such a level.
func mayHaveSecrets(s *Sheet, names table.Names) bool {
	layout := s.Layout(names)
	for n := range layout.Len() {
		e := layout.Entry(n)
		for _, cell := range append((&row{Entry: e}).cells(), intake.Element{Name: table.Level, Value: e.Stated[table.Level]}) {
			if mentionsLevel(cell) || hasUnknownLevel(cell) {
				return true
			}
		}
	}
	return false
}

// SkippedRows are rows next to each other that are no entries, for one reason.
type SkippedRows struct {
	First, Last int // from 1
	// Reason is caption, repeated, unused, total or footer; or for the records of a dBASE table deleted, uncounted or unreadable.
	Reason string
}

// skippedRows leaves out the titles above the first headings, which are a part of these. A line with as many cells as an entry is none.
func skippedRows(s *Sheet, l *table.Layout) (runs []SkippedRows) {
	all := slices.Concat(l.Skipped, l.Omitted)
	slices.SortFunc(all, func(a, b table.Skipped) int { return a.Row - b.Row })

	for _, skipped := range all {
		if skipped.Reason == table.Caption && skipped.Row < l.Headings[0].Row && table.IsTitle(table.RowAt(s, skipped.Row)) {
			continue
		}
		if n := len(runs); n > 0 && runs[n-1].Last == skipped.Row && runs[n-1].Reason == string(skipped.Reason) {
			runs[n-1].Last++
		} else {
			runs = append(runs, SkippedRows{skipped.Row + 1, skipped.Row + 1, string(skipped.Reason)})
		}
	}
	return runs
}

// laterPrefix stands before the name of each element that an item has from its later rows.
const laterPrefix = "续行"

// addLater gives an item with a row for each file what the later rows say otherwise than the first, as lines such as "b.pdf：附件".
func (l *listing) addLater(r *row, it *Item) {
	width := 0
	for i := range r.Later {
		width = max(width, len(r.Later[i].Cells))
	}

	for column := range width {
		name := table.ColumnName(column) + "列"
		if column < len(r.Columns) && r.Columns[column].Element != "" {
			name = r.Columns[column].Element
		}

		var lines []string
		for i := range r.Later {
			if later := &r.Later[i]; column < len(later.Cells) && later.Cells[column] != "" {
				lines = append(lines, later.File+"："+later.Cells[column])
			}
		}
		for len(lines) > 0 {
			n := linesWithin(lines, intake.MaxTextBytes)
			l.add(r, it, laterPrefix+name, strings.Join(lines[:n], "\n"), column)
			lines = lines[n:]
		}
	}
}

// linesWithin returns how many of the first lines fit into one value, and at least 1.
func linesWithin(lines []string, room int) int {
	for n, line := range lines {
		if room -= len(line) + 1; room < 0 {
			return max(n, 1)
		}
	}
	return len(lines)
}

// markBeside returns what an officer is asked about an entry whose first row shows nothing: a mark in a later row, a secrecy level that
// cannot be read, or a mark of the whole sheet.
func (h *Holdings) markBeside(e *table.Entry) string {
	for i := range e.Later {
		later := &e.Later[i].Entry
		cells := (&row{Entry: later}).cells()
		if at := slices.IndexFunc(cells, mentionsLevel); at >= 0 {
			return secrecy.Quote(cells[at].Name, cells[at].Value)
		}
		if mark := cmp.Or(h.firstMark([][]string{later.Cells}), remarkedLevel(later)); mark != "" {
			return mark
		}
	}
	for i := range h.row.sheet.Unread {
		if u := &h.row.sheet.Unread[i]; isLevelColumn(e.Headings, u.Column) && u.Has(e.Row) {
			return e.Columns[u.Column].Heading + ":?"
		}
	}
	return h.mark
}

func isLevelColumn(h *table.Headings, column int) bool {
	return column < len(h.Columns) && (h.Columns[column].Element == table.Level || typed.NamesLevel(h.Columns[column].Heading))
}

// Misread returns why the values of entry n may not be those of its rows: a cell cannot be read, or a row has more cells than the headings.
// A picture or another object does not count in a column that stands for no element.
func (h *Holdings) Misread(n int) (faults []Fault) {
	s := h.row.sheet
	if len(s.Unread)+len(s.Overlong) == 0 {
		return nil
	}

	for e := range h.Entry(n).Rows() {
		if _, found := slices.BinarySearch(s.Overlong, e.Row); found {
			faults = append(faults, Fault{Code: "row_overlong", Fail: true, Params: map[string]string{"rows": strconv.Itoa(e.Row + 1)}})
		}
		for i := range s.Unread {
			if u := &s.Unread[i]; u.Has(e.Row) && !isAttachment(e.Headings, u) {
				faults = append(faults, unreadFault(e.Headings, u, []int{e.Row}))
			}
		}
	}
	return faults
}

func isAttachment(h *table.Headings, u *table.Unread) bool {
	return u.Cause == table.NoText && !isLevelColumn(h, u.Column) && (u.Column >= len(h.Columns) || !h.Columns[u.Column].Known)
}

// UnreadColumns returns a fault for each column with cells that cannot be read, and each cause.
func (h *Holdings) UnreadColumns() (faults []Fault) {
	for i := range h.row.sheet.Unread {
		u := &h.row.sheet.Unread[i]
		faults = append(faults, unreadFault(h.Headings, u, u.Rows))
	}
	return faults
}
