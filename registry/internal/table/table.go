// Package table reads spreadsheets and finds the headings and rows in them.
//
// [Read] knows a format by content, never by name: XLSX, XLS and WPS .et, OpenDocument, dBASE, HTML and XML saved from a spreadsheet, and
// separated text. It returns a whole file or an error, never part of one. [Sheet.Layout] tells headings and entries from titles, totals and
// signatures, and [Sheet.Levels] finds secrecy levels.
package table

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"dengbei/registry/text/typed"
)

// Limits of a table.
const (
	MaxBytes      = 64 << 20  // of a file
	MaxRows       = 1 << 20   // of a sheet, as in Excel
	MaxColumns    = 1_000     // up to the last cell of a row that is not empty
	MaxSheets     = 1_000     // of a file
	MaxMemory     = 512 << 20 // that the cells of one file, or of all catalogues of a delivery, may take
	maxUnpacked   = 128 << 20 // of a workbook; a row of fifteen cells takes about a kilobyte
	maxCellBytes  = 64 << 10  // of a cell in a workbook
	maxSheetName  = 255       // bytes; Excel takes 31 characters
	maxMergedArea = 4 << 20   // cells that merged ones fill in a sheet
)

// Errors of [Read].
var (
	ErrNotTable    = errors.New("no table")
	ErrDamaged     = errors.New("damaged table")
	ErrEncrypted   = errors.New("encrypted workbook")
	ErrUnsupported = errors.New("unsupported kind of workbook")
	ErrEncoding    = errors.New("no text in UTF-8, UTF-16, GB18030 or Big5")
	ErrTooLarge    = errors.New("table too large") // as a [LimitError]
	ErrAccess      = fmt.Errorf("%w, but a database of Access: export its tables", ErrNotTable)
)

// Sheet is one sheet of a workbook, or the only one of a text file.
type Sheet struct {
	Name   string // "" in a text file
	Hidden bool
	// Rows[0] is row 1, and a row ends with its last cell that is not empty. A date cell reads 2024-03-05 however it is shown. Cells that are
	// merged downwards all hold the value.
	Rows [][]string

	gaps
	binary    []int       // see [IsBinary]
	keepsRows bool        // see [KeepRows]
	packed    *packedRows // in the place of Rows; see [ReadPacked]
}

// Budget is the memory in bytes that cells may still take.
type Budget int64

// What a row takes: a header, and if there is something in it leastRow besides its cells, for what its readers keep of it.
const (
	rowHeader  = 24
	cellHeader = 16
	leastRow   = 256
)

// Spend takes bytes from b, or returns [ErrTooLarge].
func (b *Budget) Spend(sizeBytes int) error {
	if *b -= Budget(sizeBytes); *b < 0 {
		return LimitError{LimitMemory, MaxMemory}
	}
	return nil
}

// Kind is what the first bytes of a file say of it.
type Kind int

// The kinds of [Sniff].
const (
	Other    Kind = iota // no table
	Zip                  // may be XLSX or OpenDocument
	Compound             // may be XLS, WPS .et or an encrypted XLSX
	Binary               // dBASE, or XLS of before 1993
	Text                 // may be separated values, HTML or XML
)

// HeadBytes is how much of a file [Sniff] wants.
const HeadBytes = 4 << 10

// Sniff tells from the beginning of a file whether it may be a table.
func Sniff(head []byte) Kind {
	head = head[:min(len(head), HeadBytes)]
	switch {
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		return Zip
	case bytes.HasPrefix(head, []byte("\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1")):
		return Compound
	case isDBase(head) || isBareBIFF(head):
		return Binary
	case len(head) == 0 || bytes.HasPrefix(head, []byte("%PDF-")) || isImage(head):
		return Other
	}
	// Random bytes show themselves early, and most files are not text.
	if isText(head[:min(len(head), 256)]) || isText(head) {
		return Text
	}
	return Other
}

// isImage knows TIFF, JPEG and PNG. The zeros in their headers can make pixels pass for UTF-16.
func isImage(head []byte) bool {
	for _, signature := range []string{"II*\x00", "MM\x00*", "II+\x00", "MM\x00+", "\xFF\xD8\xFF", "\x89PNG\r\n\x1A\n"} {
		if bytes.HasPrefix(head, []byte(signature)) {
			return true
		}
	}
	return false
}

func isText(b []byte) bool {
	text, _ := typed.Decode(b)
	odd := bytes.Count(text, []byte("\uFFFD"))
	for _, c := range bytes.TrimRight(text, "\x00") {
		if c < '\t' || c > '\r' && c < ' ' {
			odd++
		}
	}
	return odd <= 2+len(b)/50
}

// Read returns the sheets of a file that are not empty, hidden ones too, and takes their memory from budget. With [ErrEncoding] it also returns
// what could be read.
func Read(ctx context.Context, content []byte, budget *Budget) ([]Sheet, error) {
	return ReadFormatted(ctx, content, budget, nil)
}

// ReadFormatted is like [Read]. With a formatter, cells read as they are displayed, and a merged cell has its value once.
func ReadFormatted(ctx context.Context, content []byte, budget *Budget, format Formatter) ([]Sheet, error) {
	return (&builder{ctx: ctx, budget: budget, format: format}).read(content)
}

// ReadWithMemo is [Read] with the file that [MemoExtension] names. memo is nil if that is not there.
func ReadWithMemo(ctx context.Context, content, memo []byte, budget *Budget) ([]Sheet, error) {
	return (&builder{ctx: ctx, budget: budget, memo: memo}).read(content)
}

// isAccess knows the databases of Microsoft Access, .mdb and .accdb.
func isAccess(content []byte) bool {
	return bytes.HasPrefix(content, []byte("\x00\x01\x00\x00Standard Jet DB")) || bytes.HasPrefix(content, []byte("\x00\x01\x00\x00Standard ACE DB"))
}

func (b *builder) read(content []byte) ([]Sheet, error) {
	switch {
	case isAccess(content):
		return nil, ErrAccess
	case len(content) > MaxLargeBytes && b.large:
		return nil, LimitError{LimitFile, MaxLargeBytes}
	case len(content) > MaxBytes && !b.large:
		return nil, LimitError{LimitFile, MaxBytes}
	}

	var err error
	switch Sniff(content) {
	case Zip:
		err = b.zipped(content)
	case Compound:
		err = b.compound(content)
	case Binary:
		if isBareBIFF(content) {
			err = b.biff(content)
		} else {
			err = b.dbase(content)
		}
	case Text:
		err = b.text(content)
	default:
		err = ErrNotTable
	}
	if err == nil || errors.Is(err, ErrEncoding) {
		if endErr := b.endSheet(); endErr != nil {
			return nil, endErr
		}
		return b.sheets, err
	}
	return nil, err
}

// merge is a cell that reaches down to lastRow.
type merge struct{ row, lastRow, column int }

// builder collects the cells of a file within the limits, whatever its format.
type builder struct {
	ctx    context.Context
	budget *Budget
	format Formatter // may be nil
	large  bool      // see [ReadLarge]
	packs  bool      // see [ReadPacked]
	memo   []byte    // of a dBASE table
	sheets []Sheet
	sheet  Sheet
	merges []merge
	begun  int // sheets
	cells  int

	asRelease05 bool              // see [ReadAsRelease05]
	transcoded  bool              // the file is text, and no valid UTF-8: each [replacement] shows bytes that did not decode
	unreadAt    map[unreadKey]int // the place among the unread cells of the sheet
}

func (b *builder) beginSheet(name string, hidden bool) error {
	if b.begun++; b.begun > MaxSheets {
		return LimitError{LimitSheets, MaxSheets}
	} else if len(name) > maxSheetName {
		return LimitError{LimitSheetName, maxSheetName}
	}
	err := b.endSheet()
	b.sheet = Sheet{Name: name, Hidden: hidden}
	return err
}

// endSheet fills merged cells and keeps the sheet.
func (b *builder) endSheet() error {
	area, s := 0, &b.sheet
	for _, m := range b.merges {
		if b.format != nil || m.row < 0 || m.row >= RowCount(s) || m.column < 0 || m.column >= len(RowAt(s, m.row)) {
			continue
		}
		for row := m.row + 1; row <= min(m.lastRow, RowCount(s)-1); row++ {
			if area++; area > maxMergedArea {
				return LimitError{LimitMerged, maxMergedArea}
			}
			// An empty row stays empty: it is the lower half of an entry, and no second one.
			if cells := RowAt(s, row); len(cells) > 0 && cellAt(cells, m.column) == "" {
				if err := b.set(row, m.column, RowAt(s, m.row)[m.column]); err != nil {
					return err
				}
				s.repeatUnread(m.row, row, m.column)
			}
		}
	}
	if RowCount(s) > 0 {
		b.sheets = append(b.sheets, b.sheet)
	}
	b.sheet, b.merges, b.unreadAt = Sheet{}, nil, nil
	return nil
}

func (b *builder) merge(m merge) error {
	if m.lastRow <= m.row {
		return nil
	}
	b.merges = append(b.merges, m)
	return b.budget.Spend(rowHeader)
}

// set puts a value into a cell, counted from 0.
func (b *builder) set(row, column int, value string) error {
	if b.cells++; b.cells%4096 == 1 && b.ctx.Err() != nil {
		return b.ctx.Err()
	}
	raw := value
	value, cause := b.legible(raw)
	if strings.TrimSpace(value) == "" {
		return nil
	}
	if b.large && len(raw) != len(value) {
		if err := b.keepNUL(row, value, raw); err != nil {
			return err
		}
	}
	if row < 0 || row >= MaxRows {
		return LimitError{LimitRows, MaxRows}
	} else if column < 0 || column >= MaxColumns {
		return LimitError{LimitColumns, MaxColumns}
	}
	s := &b.sheet
	if b.packs && s.packed == nil {
		s.packed = &packedRows{}
	}
	if more := row + 1 - RowCount(s); more > 0 {
		if err := b.budget.Spend(more * rowHeader); err != nil {
			return err
		}
		s.addRows(more)
	}
	cells := RowAt(s, row)
	more := max(column+1-len(cells), 0)
	size := len(value) + more*cellHeader
	if cells == nil {
		size += leastRow
		if row > 0 {
			cells = make([]string, 0, min(len(RowAt(s, row-1)), 2*leastRow/cellHeader))
		}
	}
	if err := b.budget.Spend(size); err != nil {
		return err
	}
	cells = append(cells, make([]string, more)...)
	cells[column] = value
	s.setRow(row, cells)
	if cause != "" {
		return b.markUnread(row, column, cause)
	}
	return nil
}

func (b *builder) setRow(row int, cells []string) error {
	for column, cell := range cells {
		if err := b.set(row, column, cell); err != nil {
			return err
		}
	}
	return nil
}

func cellAt(cells []string, column int) string {
	if column < 0 || column >= len(cells) {
		return ""
	}
	return cells[column]
}

// ColumnName returns A for column 0, and AA for column 26.
func ColumnName(column int) string {
	if column < 26 {
		return string(rune('A' + column))
	}
	return ColumnName(column/26-1) + ColumnName(column%26)
}

func damaged(err error) error { return fmt.Errorf("%w: %w", ErrDamaged, err) }
