package delivery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
)

// Sheet is one sheet of a workbook, or the only one of a text file: its Name, whether it is Hidden, and its Rows of text cells.
type Sheet = table.Sheet

// MaxTableBytes is the largest file that [Sheets] reads.
const MaxTableBytes = table.MaxBytes

// Errors of [Sheets] for a table that is not damaged.
var (
	ErrTableEncrypted = table.ErrEncrypted
	ErrTableTooLarge  = table.ErrTooLarge // as a [TableLimitError]
	ErrTableAccess    = table.ErrAccess   // a database of Microsoft Access
)

// TableLimitError has the Most that is allowed, and the Limit that a table exceeds: file, unpacked, memory, sheet_name or cell, in bytes; or
// sheets, rows, columns, merged, depth or elements.
type TableLimitError = table.LimitError

// Sheets returns the sheets of a table that are not empty, hidden ones too. It knows XLSX, XLS, WPS .et, OpenDocument, dBASE, HTML, XML and
// separated text by their content. A date cell reads 2024-03-05. The error says why a file cannot be read.
func Sheets(ctx context.Context, content []byte) ([]Sheet, error) {
	return FormattedSheets(ctx, content, nil)
}

// FormattedSheets is like [Sheets], with cells as they are displayed and the value of a merged cell once. format writes the numbers of Excel
// workbooks: code is the cell's number format, or "" for the built-in format id.
func FormattedSheets(ctx context.Context, content []byte, format func(n float64, id int, code string, from1904 bool) string) ([]Sheet, error) {
	budget := table.Budget(table.MaxMemory)
	sheets, err := table.ReadFormatted(ctx, content, &budget, format)
	if err != nil {
		return nil, err
	}
	return sheets, nil
}

// Rows returns the first visible sheet of [Sheets]. name is for its errors.
func Rows(ctx context.Context, name string, content []byte) ([][]string, error) {
	sheets, err := Sheets(ctx, content)
	if err != nil {
		return nil, fmt.Errorf("%q: %w: save it as .xlsx or .csv", name, err)
	}
	if i := slices.IndexFunc(sheets, func(s Sheet) bool { return !s.Hidden }); i >= 0 {
		return sheets[i].Rows, nil
	}
	return nil, nil
}

// hasTableName reports a file that is a table by its extension, so that it is a fault if it cannot be read as one.
func hasTableName(p string) bool {
	switch strings.ToLower(path.Ext(p)) {
	case ".xlsx", ".xlsm", ".xlsb", ".xltx", ".xls", ".xlt", ".et", ".ett", ".ods", ".dbf", ".csv", ".tsv":
		return true
	}
	return false
}

// mayBeTable is false for a file whose extension is that of a document, an image, a recording or an archive.
func mayBeTable(p string) bool {
	switch strings.ToLower(path.Ext(p)) {
	case ".pdf", ".ofd", ".ceb", ".caj", ".doc", ".docx", ".wps", ".rtf", ".ppt", ".pptx", ".dps", ".odt", ".odp", ".eml", ".msg", ".dwg", ".dxf",
		".tif", ".tiff", ".jpg", ".jpeg", ".jp2", ".png", ".gif", ".bmp", ".webp", ".svg", ".wav", ".mp3", ".flac", ".aac", ".wma", ".m4a",
		".mp4", ".mpg", ".mpeg", ".avi", ".mov", ".mxf", ".mkv", ".flv", ".wmv", ".zip", ".tar", ".7z", ".rar", ".gz", ".tgz", ".bz2", ".xz",
		".zst", ".iso", ".eep", ".p7s", ".sig", ".tsr", ".tst":
		return false
	}
	return true
}

// textHeadBytes is how much of a text shows whether it is worth reading as a table.
const textHeadBytes = 64 << 10

// tableBytes returns the content of a file that may be a table, and nil for one that is none by its beginning. Of a text without the name of
// a table, wanted judges the beginning. The error is [table.ErrTooLarge], [table.ErrDamaged] or one of reading.
func (r *reading) tableBytes(i int, wanted func(head []byte) bool) ([]byte, error) {
	content, err := r.readTable(r.files[i], wanted)
	if isDamage(err) {
		return nil, fmt.Errorf("%w: %w", table.ErrDamaged, err)
	}
	return content, err
}

func (r *reading) readTable(file intake.File, wanted func(head []byte) bool) ([]byte, error) {
	if file.SizeBytes <= 0 {
		return nil, nil
	}
	f, err := r.tree.Open(file.Path)
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", file.Path, err)
	}
	defer f.Close()
	var content []byte
	readTo := func(size int64) error {
		have := len(content)
		content = append(content, make([]byte, min(size, file.SizeBytes)-int64(have))...)
		if _, err := io.ReadFull(f, content[have:]); errors.Is(err, io.ErrUnexpectedEOF) || err == io.EOF {
			return &damageError{"it is shorter than stated"}
		} else if err != nil {
			return fmt.Errorf("read %q: %w", file.Path, err)
		}
		return nil
	}
	if err := readTo(table.HeadBytes); err != nil {
		if !mayBeTable(file.Path) && isDamage(err) { // which other items report
			return nil, nil
		}
		return nil, err
	}
	named, large := hasTableName(file.Path), file.SizeBytes > table.MaxBytes
	switch at, seeks := f.(io.ReaderAt); table.Sniff(content) {
	case table.Other:
		if !named {
			return nil, nil
		}
	case table.Text:
		if err := readTo(textHeadBytes); err != nil || (!named || large) && !wanted(content) {
			return nil, err
		}
	case table.Zip:
		if !named && (seeks && !table.IsWorkbook(at, file.SizeBytes) || !seeks && large) {
			return nil, nil
		}
	case table.Compound:
		if large && !mayBeTable(file.Path) {
			return nil, nil
		}
	}
	if large {
		return nil, fmt.Errorf("%w: more than %d MB", table.ErrTooLarge, table.MaxBytes>>20)
	}
	if err := readTo(file.SizeBytes); err != nil {
		return nil, err
	}
	return content, nil
}

// tableProblem returns the code of the fault for an error of the table reader, and "" for any other error.
func tableProblem(err error) string {
	switch {
	case errors.Is(err, table.ErrEncoding):
		return "document_encoding"
	case errors.Is(err, table.ErrNotTable), errors.Is(err, table.ErrDamaged), errors.Is(err, table.ErrEncrypted), errors.Is(err, table.ErrUnsupported),
		errors.Is(err, table.ErrTooLarge):
		return "sheet_unreadable"
	}
	return ""
}
