package delivery

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"encoding/csv"
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/table"
)

// In the rows of a book, a cell that begins with dateCell holds a day, and mergedUp is merged with the one above. Text files get the day as text, and
// the value from above.
const (
	dateCell = "date:"
	mergedUp = "merged"
)

// book is sheets that can be saved in every format. Text files hold the first sheet only.
type book []Sheet

func oneSheet(lines ...string) book {
	s := Sheet{Name: "Sheet1"}
	for _, line := range lines {
		s.Rows = append(s.Rows, strings.Split(line, "|"))
	}
	return book{s}
}

func dayOf(cell string) (time.Time, bool) {
	day, err := time.Parse(dateCell+time.DateOnly, cell)
	return day, err == nil
}

// below counts the cells that are merged with one.
func below(rows [][]string, row, column int) (n int) {
	for row+n+1 < len(rows) && column < len(rows[row+n+1]) && rows[row+n+1][column] == mergedUp && rows[row][column] != mergedUp {
		n++
	}
	return n
}

// formats are the ways to save a book, with a name that such a file may have.
var formats = []struct {
	name, extension string
	sheets          bool // it holds several
	save            func(testing.TB, book) string
}{
	{"XLSX", ".xlsx", true, saveXLSX},
	{"XLS", ".xls", true, saveXLS},
	{"WPS", ".et", true, saveXLS},
	{"XML", ".xls", true, saveXML},
	{"OpenDocument", ".ods", true, saveODS},
	{"HTML in GBK", ".xls", false, func(t testing.TB, b book) string { return inEncoding(t, simplifiedchinese.GB18030, saveHTML(b)) }},
	{"CSV", ".csv", false, saveText(',', "\r\n", unicode.UTF8BOM)},
	{"CSV in GBK with semicolons", ".csv", false, saveText(';', "\n", simplifiedchinese.GB18030)},
	{"CSV with CR", ".csv", false, saveText(',', "\r", unicode.UTF8)},
	{"Unicode text", ".txt", false, saveText('\t', "\r\n", unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))},
	{"UTF-16 without a mark", ".csv", false, saveText(',', "\r\n", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM))},
	{"big-endian UTF-16 without a mark", ".tsv", false, saveText('\t', "\n", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM))},
}

func inEncoding(t testing.TB, e encoding.Encoding, text string) string {
	t.Helper()
	out, err := e.NewEncoder().String(text)
	noError(t, err)
	return out
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func saveText(comma rune, lineEnd string, e encoding.Encoding) func(testing.TB, book) string {
	return func(t testing.TB, b book) string {
		var out strings.Builder
		w := csv.NewWriter(&out)
		w.Comma = comma
		var above []string
		for _, cells := range b[0].Rows {
			cells = slices.Clone(cells)
			for column, cell := range cells {
				if cells[column] = strings.TrimPrefix(cell, dateCell); cell == mergedUp {
					cells[column] = above[column]
				}
			}
			noError(t, w.Write(cells))
			above = cells
		}
		w.Flush()
		return inEncoding(t, e, strings.ReplaceAll(out.String(), "\n", lineEnd))
	}
}

func saveXLSX(t testing.TB, b book) string {
	f := excelize.NewFile()
	defer f.Close()
	monthAndDay, err := f.NewStyle(&excelize.Style{CustomNumFmt: new(`m"月"d"日"`)})
	noError(t, err)
	noError(t, f.SetSheetName("Sheet1", b[0].Name))
	for _, s := range b {
		_, err := f.NewSheet(s.Name)
		noError(t, err)
		for row, cells := range s.Rows {
			for column, cell := range cells {
				at := fmt.Sprint(table.ColumnName(column), row+1)
				if day, ok := dayOf(cell); ok {
					noError(t, f.SetCellValue(s.Name, at, day))
					noError(t, f.SetCellStyle(s.Name, at, at, monthAndDay))
				} else if cell != mergedUp && cell != "" {
					noError(t, f.SetCellStr(s.Name, at, cell))
				}
			}
		}
		for row, cells := range s.Rows {
			for column := range cells {
				if n := below(s.Rows, row, column); n > 0 {
					noError(t, f.MergeCell(s.Name, fmt.Sprint(table.ColumnName(column), row+1), fmt.Sprint(table.ColumnName(column), row+1+n)))
				}
			}
		}
		noError(t, f.SetSheetVisible(s.Name, !s.Hidden))
	}
	var out bytes.Buffer
	noError(t, f.Write(&out))
	return out.String()
}

func saveHTML(b book) string {
	var out strings.Builder
	out.WriteString("<html><head><style>td {}</style></head><body><table>\n")
	for row, cells := range b[0].Rows {
		out.WriteString("<tr>")
		for column, cell := range cells {
			if cell != mergedUp {
				text := strings.ReplaceAll(html.EscapeString(strings.TrimPrefix(cell, dateCell)), "\n", "<br>")
				fmt.Fprintf(&out, "\n  <td rowspan=%d><font>%s</font>", 1+below(b[0].Rows, row, column), text)
			}
		}
	}
	return out.String() + "</table></body></html>"
}

func saveXML(_ testing.TB, b book) string {
	var out strings.Builder
	out.WriteString(`<?xml version="1.0"?><Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet" xmlns:ss="urn:schemas-microsoft-com:office:spreadsheet">`)
	for _, s := range b {
		fmt.Fprintf(&out, `<Worksheet ss:Name="%s"><Table>`, s.Name)
		for row, cells := range s.Rows {
			out.WriteString("<Row>")
			for column, cell := range cells {
				kind, text := "String", html.EscapeString(cell)
				if day, ok := dayOf(cell); ok {
					kind, text = "DateTime", day.Format("2006-01-02T15:04:05.000")
				}
				if cell != mergedUp {
					fmt.Fprintf(&out, `<Cell ss:Index="%d" ss:MergeDown="%d"><Data ss:Type="%s">%s</Data></Cell>`, column+1, below(s.Rows, row, column), kind, text)
				}
			}
			out.WriteString("</Row>")
		}
		out.WriteString("</Table>")
		if s.Hidden {
			out.WriteString("<WorksheetOptions><Visible>SheetHidden</Visible></WorksheetOptions>")
		}
		out.WriteString("</Worksheet>")
	}
	return out.String() + "</Workbook>"
}

func saveODS(t testing.TB, b book) string {
	var out strings.Builder
	out.WriteString(`<office:document-content><style:style style:name="true"><style:table-properties table:display="false"/></style:style>`)
	for _, s := range b {
		fmt.Fprintf(&out, `<table:table table:name="%s" table:style-name="%t">`, s.Name, s.Hidden)
		for row, cells := range s.Rows {
			out.WriteString("<table:table-row>")
			for column, cell := range cells {
				if day, ok := dayOf(cell); ok {
					fmt.Fprintf(&out, `<table:table-cell office:date-value="%s"><text:p>某日</text:p></table:table-cell>`, day.Format(time.DateOnly))
				} else if cell == mergedUp {
					out.WriteString("<table:covered-table-cell/>")
				} else {
					fmt.Fprintf(&out, `<table:table-cell table:number-rows-spanned="%d"><text:p>%s</text:p></table:table-cell>`, 1+below(s.Rows, row, column), html.EscapeString(cell))
				}
			}
			out.WriteString(`<table:table-cell table:number-columns-repeated="16000"/></table:table-row>`)
		}
		out.WriteString(`<table:table-row table:number-rows-repeated="1048000"><table:table-cell/></table:table-row></table:table>`)
	}
	return zipOfParts(t, map[string]string{"mimetype": "application/vnd.oasis.opendocument.spreadsheet", "content.xml": out.String() + "</office:document-content>"})
}

func zipOfParts(t testing.TB, parts map[string]string) string {
	var out strings.Builder
	z := zip.NewWriter(&out)
	for name, content := range parts {
		w, err := z.Create(name)
		noError(t, err)
		_, err = w.Write([]byte(content))
		noError(t, err)
	}
	noError(t, z.Close())
	return out.String()
}

// words16 writes numbers of 16 bits.
func words16(numbers ...int) (b []byte) {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint16(b, uint16(n))
	}
	return b
}

func wide(s string) (b []byte, characters int) {
	for _, unit := range utf16.Encode([]rune(s)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return b, len(b) / 2
}

func biffRecord(kind int, parts ...[]byte) []byte {
	data := slices.Concat(parts...)
	return append(words16(kind, len(data)), data...)
}

// biffStream writes the workbook stream of Excel 97. Each shared text is cut in two by a continuation.
func biffStream(b book) []byte {
	var sheets [][]byte
	var shared []string
	for _, s := range b {
		data := biffRecord(0x809, words16(0x600, 0x10, 0, 0))
		for row, cells := range s.Rows {
			for column, cell := range cells {
				if day, ok := dayOf(cell); ok {
					serial := day.Sub(time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)).Hours() / 24
					data = append(data, biffRecord(0x203, words16(row, column, 1), binary.LittleEndian.AppendUint64(nil, math.Float64bits(serial)))...)
				} else if cell != mergedUp {
					data, shared = append(data, biffRecord(0xFD, words16(row, column, 0, len(shared), 0))...), append(shared, cell)
				}
				if n := below(s.Rows, row, column); n > 0 {
					data = append(data, biffRecord(0xE5, words16(1, row, row+n, column, column))...)
				}
			}
		}
		sheets = append(sheets, append(data, biffRecord(0x0A)...))
	}
	var texts []byte
	kind, open := 0xFC, words16(len(shared), 0, len(shared), 0)
	for _, s := range shared {
		text, n := wide(s)
		if open = slices.Concat(open, words16(n), []byte{1}, text[:n/2*2]); n > 0 {
			texts, kind, open = append(texts, biffRecord(kind, open)...), 0x3C, append([]byte{1}, text[n/2*2:]...)
		}
	}
	texts = append(texts, biffRecord(kind, open)...)
	globals := func(at int) []byte {
		data := slices.Concat(biffRecord(0x809, words16(0x600, 5, 0, 0)), biffRecord(0xE0, words16(0, 0)), biffRecord(0xE0, words16(0, 58)))
		for i, s := range b {
			name, n := wide(s.Name)
			state := map[bool]byte{true: 1}[s.Hidden]
			data, at = append(data, biffRecord(0x85, words16(at, at>>16), []byte{state, 0, byte(n), 1}, name)...), at+len(sheets[i])
		}
		return slices.Concat(data, texts, biffRecord(0x0A))
	}
	return slices.Concat(globals(len(globals(0))), slices.Concat(sheets...))
}

// saveXLS puts the stream into a compound file with one sector of FAT, which holds 63 KB.
func saveXLS(_ testing.TB, b book) string {
	const sector, end, free = 512, -2, -1
	stream := biffStream(b)
	stream = append(stream, make([]byte, max(4096, (len(stream)+sector-1)/sector*sector)-len(stream))...)
	longs := func(numbers ...int) (b []byte) {
		for _, n := range numbers {
			b = binary.LittleEndian.AppendUint32(b, uint32(n))
		}
		return b
	}
	fill := func(b []byte, with byte, size int) []byte {
		return append(b, bytes.Repeat([]byte{with}, size-len(b))...)
	}
	entry := func(name string, kind byte, child, first, size int) []byte {
		text, n := wide(name)
		return slices.Concat(fill(text, 0, 64), words16(2*n+2), []byte{kind, 1}, longs(free, free, child), make([]byte, 36), longs(first, size, 0))
	}
	fat := longs(-3, end)
	for n := 3; n < 2+len(stream)/sector; n++ {
		fat = append(fat, longs(n)...)
	}
	header := slices.Concat([]byte("\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1"), make([]byte, 16), words16(0x3E, 3, 0xFFFE, 9, 6, 0, 0, 0), longs(0, 1, 1, 0, 4096, end, 0, end, 0, 0))
	return string(slices.Concat(fill(header, 0xFF, sector), fill(append(fat, longs(end)...), 0xFF, sector),
		fill(slices.Concat(entry("Root Entry", 5, 1, end, 0), entry("Workbook", 2, free, 2, len(stream))), 0, sector), stream))
}

// saveDBase writes the first row as the names of fields.
func saveDBase(t testing.TB, b book) string {
	const width = 60
	rows := b[0].Rows
	out := append([]byte{3, 124, 3, 5}, words16(len(rows)-1, 0, 33+32*len(rows[0]), 1+width*len(rows[0]))...)
	out = append(out, make([]byte, 20)...)
	for _, name := range rows[0] {
		field := make([]byte, 32)
		copy(field, inEncoding(t, simplifiedchinese.GBK, name))
		field[11], field[16] = 'C', width
		out = append(out, field...)
	}
	out = append(out, '\r')
	for _, cells := range rows[1:] {
		out = append(out, ' ')
		for _, cell := range cells {
			out = append(out, (inEncoding(t, simplifiedchinese.GBK, cell) + strings.Repeat(" ", width))[:width]...)
		}
	}
	return string(out)
}
