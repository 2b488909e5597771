// Package sheet is what goes to spreadsheets and comes from them, for the command line and the console alike.
package sheet

import (
	"archive/zip"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

// Table is rows of texts and numbers.
type Table struct {
	Header []any
	Rows   func(row func([]any) error) error // gives one after the other, until row returns an error
	Lines  int                               // of a sheet, after which another begins; 0: as many as it takes
}

// WriterOf returns [Table.CSV] or [Table.XLSX] by the ending of a file's name; nil for another.
func WriterOf(name string) func(Table, io.Writer) (int, error) {
	return map[string]func(Table, io.Writer) (int, error){".csv": Table.CSV, ".xlsx": Table.XLSX}[strings.ToLower(filepath.Ext(name))]
}

// CSV writes UTF-8 with a byte order mark, which Excel needs for Chinese, and returns how many rows there were.
func (t Table) CSV(w io.Writer) (n int, err error) {
	if _, err := io.WriteString(w, "\ufeff"); err != nil {
		return 0, err
	}
	out := csv.NewWriter(w)
	out.UseCRLF = true // RFC 4180
	write := func(row []any) error {
		cells := make([]string, len(row))
		for i, v := range row {
			cells[i] = Cell(v)
		}
		return out.Write(cells)
	}
	if err := write(t.Header); err != nil {
		return 0, err
	}
	err = t.Rows(func(row []any) error {
		n++
		return write(row)
	})
	if err != nil {
		return n, err
	}
	out.Flush()
	return n, out.Error()
}

// Cell is a value for a CSV file. It keeps a spreadsheet from taking text for a formula: titles come from whoever handed in. Full-width signs count too.
func Cell(v any) string {
	s, isText := v.(string)
	if !isText {
		return fmt.Sprint(v)
	}
	if strings.IndexAny(strings.TrimLeft(s, " "), "=+-@\t\r\n＝＋－＠") == 0 {
		return "'" + s
	}
	return s
}

// XLSX writes rows as they come: the library keeps a sheet in a temporary file once it is large, and zips it into w. Text is
// stored as text, never as a formula. It returns how many rows there were.
func (t Table) XLSX(w io.Writer) (n int, err error) { return writeBook(w, tab{Table: t}) }

// tab is a table in a workbook.
type tab struct {
	Table
	name   string    // of its first sheet; empty = Sheet1, Sheet2 and so on
	widths []float64 // if set, it is laid out for people to work through
}

func writeBook(w io.Writer, tabs ...tab) (n int, err error) {
	book := excelize.NewFile()
	defer func() {
		if closeErr := book.Close(); err == nil {
			err = closeErr
		}
	}()
	book.SetZipWriter(func(io.Writer) excelize.ZipWriter { return zip.NewWriter(w) }) // not through a buffer that holds all of it
	if err := book.SetSheetName(book.GetSheetName(0), tabs[0].sheetName(1)); err != nil {
		return 0, err
	}
	for _, t := range tabs {
		sheet, err := t.begin(book, 1)
		if err != nil {
			return n, err
		}
		line, sheets := 1, 1
		err = t.Rows(func(row []any) (err error) {
			if line == cmp.Or(t.Lines, excelize.TotalRows) {
				if err := sheet.Flush(); err != nil {
					return err
				}
				line, sheets = 1, sheets+1
				if sheet, err = t.begin(book, sheets); err != nil {
					return err
				}
			}
			n, line = n+1, line+1
			return sheet.SetRow("A"+strconv.Itoa(line), row)
		})
		if err != nil {
			return n, err
		}
		if err := sheet.Flush(); err != nil {
			return n, err
		}
	}
	return n, book.Write(w)
}

func (t tab) sheetName(number int) string {
	if t.name != "" && number == 1 {
		return t.name
	}
	return cmp.Or(t.name, "Sheet") + strconv.Itoa(number)
}

// begin starts a sheet of the table, from 1, with the headings.
func (t tab) begin(book *excelize.File, number int) (*excelize.StreamWriter, error) {
	if _, err := book.NewSheet(t.sheetName(number)); err != nil { // it keeps one that exists
		return nil, err
	}
	sheet, err := book.NewStreamWriter(t.sheetName(number))
	if err != nil {
		return nil, err
	}
	var headings excelize.RowOpts
	if t.widths == nil {
		err = sheet.SetColWidth(1, len(t.Header), 24)
	} else {
		headings.StyleID, err = t.layOut(book, sheet)
	}
	if err != nil {
		return nil, err
	}
	return sheet, sheet.SetRow("A1", t.Header, headings)
}

// layOut gives the columns their widths, wraps their text, freezes the headings, and returns the style of these.
func (t tab) layOut(book *excelize.File, sheet *excelize.StreamWriter) (headings int, err error) {
	wrapped, err := book.NewStyle(&excelize.Style{Alignment: &excelize.Alignment{WrapText: true, Vertical: "top"}})
	if err != nil {
		return 0, err
	}
	if err := sheet.SetColStyle(1, len(t.widths), wrapped); err != nil {
		return 0, err
	}
	for i, width := range t.widths {
		if err := sheet.SetColWidth(i+1, i+1, width); err != nil {
			return 0, err
		}
	}
	if err := sheet.SetPanes(&excelize.Panes{Freeze: true, YSplit: 1, TopLeftCell: "A2", ActivePane: "bottomLeft"}); err != nil {
		return 0, err
	}
	return book.NewStyle(&excelize.Style{Font: &excelize.Font{Bold: true}, Fill: excelize.Fill{Type: "pattern", Pattern: 1, Color: []string{"E8E8E8"}}})
}
