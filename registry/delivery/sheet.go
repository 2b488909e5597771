package delivery

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"dengbei/registry/intake"
)

// Limits of a catalogue that is a workbook. A row of fifteen cells takes about a kilobyte unpacked.
const (
	maxWorkbookBytes = 32 << 20
	maxUnpackedSheet = 128 << 20
	maxCells         = 1_000   // in one row
	maxFormatBytes   = 1 << 10 // of a number format; Excel takes 255 characters
	maxHeld          = 4 << 20 // elements besides rows and cells
	maxSheetRoom     = 512 << 20
)

// afford reports whether there is room for so many bytes more in the memory that all sheets of a package may take together.
func (r *reading) afford(sizeBytes int) bool {
	r.sheetRoom -= int64(sizeBytes)
	return r.sheetRoom >= 0
}

// What a row takes: a header, and if there is something in it at least leastRow, for what is held of its codes, its title and its place in lookups
// here and in the inspection.
const (
	rowHeader = 24
	leastRow  = 512
)

// affordRow is afford for a row.
func (r *reading) affordRow(s *sheet, cells []string) bool {
	if len(cells) == 0 {
		return r.afford(rowHeader)
	}
	size := len(s.path) + len(s.name) // of its place
	for _, cell := range cells {
		size += 16 + len(cell)
	}
	return r.afford(rowHeader + max(leastRow, size))
}

// sheet is a table of a workbook, or a CSV file.
type sheet struct {
	path string
	name string // in a workbook
	rows [][]string
}

// place names a row as whoever opens the file sees it.
func (s *sheet) place(row int) string {
	if s.name == "" {
		return fmt.Sprintf("%s:%d", s.path, row+1)
	}
	return fmt.Sprintf("%s:%s:%d", s.path, s.name, row+1)
}

// isSheet knows tables by their names.
func isSheet(p string) bool {
	switch strings.ToLower(path.Ext(p)) {
	case ".xlsx", ".csv":
		return true
	}
	return false
}

// Rows returns the first visible sheet of an XLSX or CSV file, read with the care that catalogues are. The ending of name says which it is.
func Rows(ctx context.Context, name string, content []byte) ([][]string, error) {
	if !isSheet(name) {
		return nil, fmt.Errorf("%q: save it as .xlsx or .csv", name)
	}
	r := newReading(ctx, Tree{
		Files: []intake.File{{Path: name, SizeBytes: int64(len(content))}},
		Open:  func(string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil },
	}, Options{})
	all, err := r.sheets(0)
	if i := slices.IndexFunc(r.out.Faults, func(f Fault) bool { return f.Fail }); i >= 0 {
		err = fmt.Errorf("%q: %s", name, r.out.Faults[i].Text(LangEn))
	}
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return all[0].rows, nil
}

// sheets reads a file of tables. One that cannot be read is a fault.
func (r *reading) sheets(i int) ([]sheet, error) {
	r.look("3-1", 1, r.files[i].SizeBytes)
	if strings.EqualFold(path.Ext(r.files[i].Path), ".csv") {
		return r.commaSeparated(i)
	}
	b, ok, err := r.whole(i, maxWorkbookBytes)
	if err != nil || !ok {
		return nil, err
	}
	all, err := r.workbook(r.files[i].Path, b)
	if err != nil {
		r.fail("sheet_unreadable", r.files[i].Path)
	}
	return all, nil
}

var errWorkbook = errors.New("no workbook")

// workbook reads the visible sheets of an XLSX file.
func (r *reading) workbook(p string, content []byte) (all []sheet, err error) {
	// The library expects what Excel writes. A workbook made to break it must not end the program that looks at it.
	defer func() {
		if recover() != nil {
			all, err = nil, errWorkbook
		}
	}()
	f, err := excelize.OpenReader(bytes.NewReader(content), excelize.Options{
		UnzipSizeLimit: maxUnpackedSheet, UnzipXMLSizeLimit: maxUnpackedSheet, // all in memory, nothing in temporary files
		ShortDatePattern: "yyyy-mm-dd", LongDatePattern: "yyyy-mm-dd", CultureInfo: excelize.CultureNameZhCN,
	})
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if !r.affordable(f) {
		return nil, errWorkbook
	}
	for _, name := range f.GetSheetList() {
		if visible, err := f.GetSheetVisible(name); err != nil || !visible {
			continue
		}
		if len(name) > intake.MaxNameBytes { // Excel takes 31 characters; it stands in the place of every row
			return nil, errWorkbook
		}
		rows, err := f.Rows(name)
		if err != nil {
			return nil, err
		}
		s := sheet{path: p, name: name}
		for rows.Next() {
			cells, err := rows.Columns()
			if err != nil || len(s.rows) > maxRows || len(cells) > maxCells || !r.affordRow(&s, cells) {
				return nil, errors.Join(err, errWorkbook)
			}
			s.rows = append(s.rows, cells)
		}
		if err := errors.Join(rows.Error(), rows.Close()); err != nil {
			return nil, err
		}
		if len(s.rows) > 0 {
			all = append(all, s)
		}
	}
	return all, nil
}

// affordable looks through an open workbook for what would take the library far more memory or time than the file has bytes: it builds texts and applies
// number formats anew for each cell that refers to them, and holds every element that is neither row nor cell.
func (r *reading) affordable(f *excelize.File) bool {
	ok, held := true, 0
	f.Pkg.Range(func(_, part any) bool {
		b, _ := part.([]byte)
		ok = r.afford(len(b))
		d := xml.NewDecoder(bytes.NewReader(b))
		d.CharsetReader = f.CharsetReader
		inText, size := false, 0
		for ok {
			t, err := d.RawToken()
			if err != nil { // the end, or where the library ends too
				break
			}
			switch t := t.(type) {
			case xml.StartElement:
				switch t.Name.Local {
				case "row", "c", "v":
					continue
				case "si", "is":
					inText, size = true, 0
				}
				held++
				ok = held <= maxHeld && !slices.ContainsFunc(t.Attr, func(a xml.Attr) bool {
					return strings.HasPrefix(a.Name.Local, "formatCode") && len(a.Value) > maxFormatBytes
				})
			case xml.EndElement:
				inText = inText && t.Name.Local != "si" && t.Name.Local != "is"
			case xml.CharData:
				size += len(t) + 64*bytes.Count(t, []byte("_x")) // such escapes it undoes one by one, copying the whole text
				ok = !inText || size <= intake.MaxTextBytes
			}
		}
		return ok
	})
	return ok
}

// maxRows is more than Excel can hold.
const maxRows = 1 << 20

// commaSeparated reads a CSV file however it was saved: in any encoding that Text knows, with commas, semicolons or tabs.
func (r *reading) commaSeparated(i int) ([]sheet, error) {
	b, ok, err := r.whole(i, maxCatalogueBytes)
	if err != nil || !ok {
		return nil, err
	}
	text, ok := Text(b)
	if !ok {
		r.fail("document_encoding", r.files[i].Path)
		return nil, nil
	}
	if !r.afford(len(b)) {
		r.fail("sheet_unreadable", r.files[i].Path)
		return nil, nil
	}
	s := sheet{path: r.files[i].Path}
	c := csv.NewReader(strings.NewReader(text))
	c.Comma, c.LazyQuotes, c.FieldsPerRecord = separator(text), true, -1
	within := 0 // line ends inside cells, which begin no new row
	for {
		cells, err := c.Read()
		if err == io.EOF {
			return []sheet{s}, nil
		}
		if err != nil || len(cells) > maxCells || len(s.rows) > maxRows || !r.affordRow(&s, cells) {
			r.fail("sheet_unreadable", s.path)
			return nil, nil
		}
		line, _ := c.FieldPos(0)
		if row := line - 1 - within; row > len(s.rows) { // the reader passes over empty lines
			if row > maxRows || !r.afford(rowHeader*(row-len(s.rows))) {
				r.fail("sheet_unreadable", s.path)
				return nil, nil
			}
			s.rows = append(s.rows, make([][]string, row-len(s.rows))...)
		}
		for _, cell := range cells {
			within += strings.Count(cell, "\n")
		}
		s.rows = append(s.rows, cells)
	}
}

// separator is the sign that the first line has most of.
func separator(text string) rune {
	line, _, _ := strings.Cut(text, "\n")
	best := ','
	for _, c := range ";\t" {
		if strings.Count(line, string(c)) > strings.Count(line, string(best)) {
			best = c
		}
	}
	return best
}
