package table

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"dengbei/registry/internal/unpack"
)

// Limits of the XML of a workbook.
const (
	maxFormatBytes = 1 << 10 // of a number format; Excel takes 255 characters
	maxHeld        = 4 << 20 // elements besides rows and cells
	// maxPadded is how many cells the library may make of a workbook. It fills each row up to its last value, even a blank in column XFD.
	maxPadded = 16 << 20
)

// errSparse is returned for a workbook beyond maxPadded, before any of its cells is read.
var errSparse = errors.New("rows that are mostly gaps")

// IsWorkbook reports whether a ZIP file is a workbook. One whose directory cannot be read is none.
func IsWorkbook(r io.ReaderAt, sizeBytes int64) bool {
	z, _ := unpack.OpenZip(r, sizeBytes)
	return z != nil && workbookIn(z) != ""
}

// workbookIn returns "xlsx", "xlsb", "ods" or "".
func workbookIn(z *zip.Reader) string {
	for _, f := range z.File {
		switch name := strings.ToLower(strings.ReplaceAll(f.Name, `\`, "/")); {
		case name == "xl/workbook.bin":
			return "xlsb"
		case strings.HasPrefix(name, "xl/") && strings.HasSuffix(name, ".xml") && !strings.HasPrefix(name, "xl/theme/") && strings.Contains(name, "workbook"):
			return "xlsx"
		case name == "mimetype":
			if kind, err := readPart(f, 128); err == nil && bytes.Contains(kind, []byte("opendocument.spreadsheet")) {
				return "ods"
			}
		}
	}
	return ""
}

func readPart(f *zip.File, limit uint64) ([]byte, error) {
	if f.UncompressedSize64 > limit {
		return nil, LimitError{LimitUnpacked, int64(limit)}
	}
	r, err := f.Open()
	if err != nil {
		return nil, damaged(err)
	}
	defer r.Close()
	b, err := io.ReadAll(r) // which fails beyond the stated size
	if err != nil {
		return nil, damaged(err)
	}
	return b, nil
}

func (b *builder) zipped(content []byte) error {
	z, err := unpack.OpenZip(bytes.NewReader(content), int64(len(content)))
	if z == nil {
		return damaged(err)
	}
	switch workbookIn(z) {
	case "":
		return ErrNotTable
	case "xlsb":
		return ErrUnsupported
	case "ods":
		return b.openDocument(z)
	}
	if b.large && slices.ContainsFunc(z.File, func(f *zip.File) bool { return f.UncompressedSize64 > maxHeldPart }) {
		return b.largeXLSX(z)
	}
	var unpacked uint64
	for _, f := range z.File {
		if unpacked += min(f.UncompressedSize64, maxUnpacked+1); unpacked > maxUnpacked {
			return LimitError{LimitUnpacked, maxUnpacked}
		}
	}
	if err := b.xlsx(content, nil); !errors.Is(err, errSparse) {
		return err
	}
	return b.largeXLSX(z)
}

// xlsx takes the values of cells from the library, and what its streaming reader does not tell from a survey of the parts. If cells is
// set, it reads the part of each sheet instead.
func (b *builder) xlsx(content []byte, cells func(part string, s *survey) error) (err error) {
	defer func() { // the library expects what Excel writes
		if p := recover(); p != nil {
			err = damaged(fmt.Errorf("%v", p))
		}
	}()
	// All in memory, nothing in temporary files.
	f, err := excelize.OpenReader(bytes.NewReader(content), excelize.Options{UnzipSizeLimit: maxUnpacked, UnzipXMLSizeLimit: maxUnpacked, RawCellValue: true})
	if err != nil {
		return damaged(err)
	}
	defer f.Close()
	s, err := b.survey(f)
	if err != nil {
		return err
	}
	if cells == nil && s.padded > maxPadded {
		return errSparse
	}
	if len(f.GetSheetList()) == 0 {
		return damaged(errors.New("it has no sheets"))
	}
	targets, names := s.workbookTargets(), f.GetSheetList()
	for i, sheet := range f.WorkBook.Sheets.Sheet {
		// Excel forbids such names, and the library would read either sheet for both.
		if slices.ContainsFunc(names[:i], func(name string) bool { return strings.EqualFold(name, sheet.Name) }) {
			return damaged(fmt.Errorf("two sheets are named %q", sheet.Name))
		}
		part := s.parts[targets[sheet.ID]]
		if part == nil {
			return damaged(fmt.Errorf("sheet %q is missing", sheet.Name))
		}
		if err := b.beginSheet(sheet.Name, sheet.State != "" && sheet.State != "visible"); err != nil {
			return err
		}
		if cells != nil {
			if err := cells(targets[sheet.ID], s); err != nil {
				return err
			}
			continue
		}
		b.merges = part.merges
		if err := b.xlsxRows(f, sheet.Name); err != nil {
			return err
		}
		for _, c := range part.numbers {
			if int(c.row) >= RowCount(&b.sheet) {
				continue
			}
			cells := RowAt(&b.sheet, int(c.row))
			if n, err := strconv.ParseFloat(cellAt(cells, int(c.column)), 64); err == nil {
				cells[c.column] = b.numberText(n, s.format(int(c.style)), s.from1904)
				b.sheet.setRow(int(c.row), cells)
			}
		}
	}
	return nil
}

func (b *builder) xlsxRows(f *excelize.File, name string) error {
	rows, err := f.Rows(name)
	if err != nil {
		return damaged(err)
	}
	defer rows.Close()
	for row := 0; row < MaxRows && rows.Next(); row++ {
		cells, err := rows.Columns(excelize.Options{RawCellValue: true})
		if err != nil {
			return damaged(err)
		}
		if err := b.setRow(row, cells); err != nil {
			return err
		}
	}
	if err := rows.Error(); err != nil {
		return damaged(err)
	}
	return nil
}

// survey is what the parts of a workbook say besides the values of cells.
type survey struct {
	parts    map[string]*part
	formats  []numberFormat // by style
	from1904 bool
	held     int
	padded   int64 // see maxPadded
}

type part struct {
	merges        []merge
	numbers       []numberCell
	relationships []relationship
}

// relationship leads from one part to another. Its ID is unique only within its own list (ECMA-376 part 2, 6.5).
type relationship struct{ id, kind, target string }

// packageRelationships is the list that leads to the workbook.
const packageRelationships = "_rels/.rels"

// workbookTargets returns the names of the parts that the workbook refers to, by the IDs of its own relationships.
func (s *survey) workbookTargets() map[string]string {
	listed := func(name string) []relationship {
		if p := s.parts[name]; p != nil {
			return p.relationships
		}
		return nil
	}
	top := listed(packageRelationships)
	at := slices.IndexFunc(top, func(r relationship) bool { return r.kind == "officeDocument" })
	if at < 0 {
		return nil
	}
	folder, workbook := path.Split(strings.TrimPrefix(top[at].target, "/"))
	targets := map[string]string{}
	for _, r := range listed(folder + "_rels/" + workbook + ".rels") {
		if !strings.HasPrefix(r.target, "/") {
			r.target = "/" + folder + r.target
		}
		targets[r.id] = path.Clean(r.target)[1:]
	}
	return targets
}

type numberCell struct{ row, column, style int32 }

// logicalStyle stands for the style of a cell that is TRUE or FALSE.
const logicalStyle = -1

func (s *survey) format(style int) numberFormat {
	if style == logicalStyle {
		return logical
	}
	if style < 0 || style >= len(s.formats) {
		return numberFormat{}
	}
	return s.formats[style]
}

// survey reads every part to its end, since the library takes a syntax error for the end of a sheet. It also refuses what would take the library
// far more memory or time than the file has bytes.
func (b *builder) survey(f *excelize.File) (s *survey, err error) {
	s = &survey{parts: map[string]*part{}}
	contents := map[string][]byte{}
	for key, content := range f.Pkg.Range {
		name, _ := key.(string)
		lower := strings.ToLower(name)
		if name == packageRelationships || strings.HasPrefix(lower, "xl/") && (path.Ext(lower) == ".xml" || path.Ext(lower) == ".rels") {
			contents[name], _ = content.([]byte)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(contents)) { // so that the same fault is always the first
		d := xml.NewDecoder(bytes.NewReader(contents[name]))
		d.CharsetReader = f.CharsetReader
		if err := b.surveyPart(s, name, d); err != nil {
			return nil, err
		}
	}
	if f.Styles == nil || f.Styles.CellXfs == nil {
		return s, nil
	}
	custom := map[int]numberFormat{}
	if f.Styles.NumFmts != nil {
		for _, n := range f.Styles.NumFmts.NumFmt {
			custom[n.NumFmtID] = formatOf(n.NumFmtID, n.FormatCode[:min(len(n.FormatCode), maxFormatBytes)])
		}
	}
	s.formats = make([]numberFormat, len(f.Styles.CellXfs.Xf))
	for i, xf := range f.Styles.CellXfs.Xf {
		if xf.NumFmtID == nil {
			continue
		}
		format, ok := custom[*xf.NumFmtID]
		if !ok {
			format = formatOf(*xf.NumFmtID, "")
		}
		s.formats[i] = format
	}
	return s, nil
}

func (b *builder) surveyPart(s *survey, name string, d *xml.Decoder) error {
	p := &part{}
	s.parts[name] = p
	var (
		row, column     = 0, 0 // from 1
		width           int    // of the row, up to its last value so far
		number          *numberCell
		inText          bool
		depth, textSize int
	)
	for {
		t, err := d.RawToken()
		switch {
		case err == io.EOF && depth == 0:
			return b.ctx.Err()
		case err != nil:
			return damaged(fmt.Errorf("%s: %w", name, err))
		}
		switch t := t.(type) {
		case xml.StartElement:
			depth++
			if isValue := t.Name.Local == "v" || t.Name.Local == "is" || t.Name.Local == "f"; isValue && column > width {
				s.padded, width = s.padded+int64(column-width), column
			}
			switch t.Name.Local {
			case "row":
				next := whole(attribute(t, "r"), row+1)
				if next <= row || next > MaxRows { // the library would put its cells elsewhere
					return damaged(fmt.Errorf("%s: row %d follows row %d", name, next, row))
				}
				row, column, width = next, 0, 0
				continue
			case "c":
				column, number = column+1, nil
				if c, _, err := excelize.CellNameToCoordinates(attribute(t, "r")); err == nil {
					column = c
				}
				if kind := attribute(t, "t"); (kind == "" || kind == "n") && row > 0 {
					number = &numberCell{int32(row - 1), int32(column - 1), int32(whole(attribute(t, "s"), 0))}
				} else if kind == "b" && row > 0 {
					number = &numberCell{int32(row - 1), int32(column - 1), logicalStyle}
				}
				continue
			case "v":
				if number != nil {
					p.numbers, number = append(p.numbers, *number), nil
				}
				continue
			case "si", "is":
				inText, textSize = true, 0
			case "mergeCell":
				p.merges = append(p.merges, mergeOf(attribute(t, "ref")))
			case "workbookPr":
				s.from1904 = s.from1904 || attribute(t, "date1904") == "1" || attribute(t, "date1904") == "true"
			case "Relationship":
				target := strings.ReplaceAll(attribute(t, "Target"), `\`, "/")
				p.relationships = append(p.relationships, relationship{attribute(t, "Id"), path.Base(attribute(t, "Type")), target})
			}
			if s.held++; s.held > maxHeld {
				return LimitError{LimitElements, maxHeld}
			}
		case xml.EndElement:
			depth--
			inText = inText && t.Name.Local != "si" && t.Name.Local != "is"
		case xml.CharData:
			// The library undoes such escapes one by one, copying the whole text.
			if textSize += len(t) + 64*bytes.Count(t, []byte("_x")); inText && textSize > maxCellBytes {
				return errLongCell
			}
		}
	}
}

// mergeOf reads a range such as A2:A5.
func mergeOf(ref string) merge {
	first, last, _ := strings.Cut(ref, ":")
	c, top, _ := excelize.CellNameToCoordinates(first)
	_, bottom, _ := excelize.CellNameToCoordinates(last)
	return merge{top - 1, bottom - 1, c - 1}
}

func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// whole reads a number of rows or columns, which is never negative; otherwise stands for one that is missing or none.
func whole(s string, otherwise int) int {
	if n, err := strconv.ParseUint(strings.TrimSpace(s), 10, 30); err == nil {
		return int(n)
	}
	return otherwise
}
