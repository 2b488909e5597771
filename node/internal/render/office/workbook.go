package office

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/render/numfmt"
	"dengbei/registry/inspection/delivery"
)

// Sheets returns the sheets of a workbook with their cells as they are displayed. A number that its format hides is shown too.
func Sheets(content []byte) ([]delivery.Sheet, error) {
	return sheets(content, func(f numfmt.Format, n float64, from1904 bool) string {
		if text := f.Text(n, from1904); text != "" || n == 0 {
			return text
		}
		return numfmt.Parse(0, "").Text(n, from1904)
	})
}

func sheets(content []byte, text func(f numfmt.Format, n float64, from1904 bool) string) ([]delivery.Sheet, error) {
	type key struct {
		id   int
		code string
	}
	formats := map[key]numfmt.Format{}
	return delivery.FormattedSheets(context.Background(), content, func(n float64, id int, code string, from1904 bool) string {
		f := formats[key{id, code}]
		if f == nil {
			f = numfmt.Parse(id, code)
			formats[key{id, code}] = f
		}
		return text(f, n, from1904)
	})
}

// area is a block of cells, counted from 0 and including its last row and column.
type area struct{ top, bottom, left, right int }

func rowArea(row int) area            { return area{row, row, 0, math.MaxInt32} }
func columnArea(left, right int) area { return area{0, math.MaxInt32, left, right} }

// covered returns all but the first cell of a merged block.
func (a area) covered() []area {
	return []area{{a.top, a.top, a.left + 1, a.right}, {a.top + 1, a.bottom, a.left, a.right}}
}

// Marks in the text of a cell, from [reader.numberText] to [reader.cell].
const (
	roundedMark = "\x00" // precedes a number that is rounded to the width of its column
	eitherMark  = "\x01" // separates two spellings
)

var slashedDate = regexp.MustCompile(`^\d{4}/\d\d?/\d\d?$`)

func (r *reader) numberText(f numfmt.Format, n float64, from1904 bool) string {
	text := f.Text(n, from1904)
	if rounded := f.RoundTime(n); rounded > n {
		r.times[n] = rounded
	}
	if f.IsGeneral() && (n != math.Trunc(n) || math.Abs(n) >= 1e11) {
		return roundedMark + text
	}
	if other := f.Respelled().Text(n, from1904); other != text {
		return text + eitherMark + other
	}
	if slashedDate.MatchString(text) { // LibreOffice may take the separator from the language of the file
		return text + eitherMark + strings.ReplaceAll(text, "/", "-")
	}
	return text
}

func (r *reader) cell(text string) {
	text, rounded := strings.CutPrefix(text, roundedMark)
	n, err := strconv.ParseFloat(text, 64)
	switch first, second, either := strings.Cut(text, eitherMark); {
	case strings.HasPrefix(text, "=DISPIMG("):
		r.miss("DISPIMG")
	case rounded && err == nil:
		r.Text.Numbers = append(r.Text.Numbers, n)
	case either:
		r.Text.Either = append(r.Text.Either, [2]string{first, second})
	case r.hidesZeros && strings.Trim(text, "0.%¥￥ ") == "":
		r.add(text, optional)
	default:
		r.add(text, once)
	}
}

// hiddenCells has the cells that are not displayed, by the name of their sheet.
type hiddenCells map[string][]area

func (r *reader) readCells(content []byte) ([]delivery.Sheet, error) {
	r.times, r.cells = map[float64]float64{}, map[string][][]string{}
	all, err := sheets(content, r.numberText)
	for _, s := range all {
		r.cells[s.Name] = s.Rows
		r.HasText = r.HasText || slices.ContainsFunc(s.Rows, func(row []string) bool { return slices.ContainsFunc(row, hasText) })
	}
	return all, err
}

// workbook reads the visible cells of a workbook, which freeze may overwrite.
func (r *reader) workbook(content []byte, freeze func() hiddenCells) error {
	if r.purpose == Survey {
		freeze()
		return nil
	}
	all, err := r.readCells(content)
	if err != nil {
		return err
	}
	hidden := freeze()
	for _, s := range all {
		if s.Hidden {
			continue
		}
		r.add(s.Name, optional)
		for _, a := range hidden[s.Name] {
			for row := max(a.top, 0); row <= min(a.bottom, len(s.Rows)-1); row++ {
				for column := max(a.left, 0); column <= min(a.right, len(s.Rows[row])-1); column++ {
					s.Rows[row][column] = ""
				}
			}
		}
		for _, row := range s.Rows {
			for _, cell := range row {
				r.cell(cell)
			}
		}
	}
	return nil
}

var headerCode = regexp.MustCompile(`&(?:"[^"]*"|\d{1,3}|K[0-9A-Fa-f+-]{6}|.)`)

// printHeader reads the header or footer of a sheet. It returns it with blanks for the date, the time and the file's name and path, which
// have no stored value.
func (r *reader) printHeader(text string) string {
	r.other(func() { r.add(headerCode.ReplaceAllString(text, "\n"), optional) })
	return headerCode.ReplaceAllStringFunc(text, func(code string) string {
		switch strings.ToUpper(code) {
		case "&P", "&N":
			r.pageNumber()
		case "&D", "&T", "&F", "&Z":
			return "  "
		}
		return code
	})
}

// otherWorkbook reads what export programs write under the name of an XLS file: a bare workbook stream, XML, HTML or text.
func (r *reader) otherWorkbook(content data) error {
	if r.pageNumber(); content.u16(0) == xlsBOF { // LibreOffice numbers the pages of a file without a page setup
		return r.workbook(content, func() hiddenCells { return r.xls(content) })
	}
	r.add("Sheet1", optional)
	if IsXMLWorkbook(content) {
		root, err := parseText(content)
		if err != nil {
			return err
		}
		return r.workbook(content, func() hiddenCells { return r.xmlWorkbook(root) })
	}
	return r.workbook(content, func() hiddenCells { return nil })
}
