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
func (t Table) XLSX(w io.Writer) (n int, err error) {
	book := excelize.NewFile()
	defer func() {
		if closeErr := book.Close(); err == nil {
			err = closeErr
		}
	}()
	book.SetZipWriter(func(io.Writer) excelize.ZipWriter { return zip.NewWriter(w) }) // not through a buffer that holds all of it
	var sheet *excelize.StreamWriter
	line := 0
	write := func(row []any) error {
		line++
		return sheet.SetRow("A"+strconv.Itoa(line), row)
	}
	next := func() error {
		if sheet != nil {
			if err := sheet.Flush(); err != nil {
				return err
			}
		}
		name := "Sheet" + strconv.Itoa(book.SheetCount+1)
		if sheet == nil {
			name = book.GetSheetName(0)
		} else if _, err := book.NewSheet(name); err != nil {
			return err
		}
		if sheet, err = book.NewStreamWriter(name); err != nil {
			return err
		}
		if err := sheet.SetColWidth(1, len(t.Header), 24); err != nil {
			return err
		}
		line = 0
		return write(t.Header)
	}
	if err := next(); err != nil {
		return 0, err
	}
	err = t.Rows(func(row []any) error {
		if line == cmp.Or(t.Lines, excelize.TotalRows) {
			if err := next(); err != nil {
				return err
			}
		}
		n++
		return write(row)
	})
	if err != nil {
		return n, err
	}
	if err := sheet.Flush(); err != nil {
		return n, err
	}
	return n, book.Write(w)
}
