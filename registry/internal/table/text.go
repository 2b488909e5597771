package table

import (
	"bytes"
	"encoding/csv"
	"io"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

// text reads separated values, or the markup that programs save under the name of a workbook.
func (b *builder) text(content []byte) error {
	text := b.decodeText(content)
	var err error
	switch head := bytes.ToLower(bytes.TrimSpace(text[:min(len(text), HeadBytes)])); {
	case bytes.HasPrefix(head, []byte("mime-version:")) && bytes.Contains(head, []byte("x-document-type: workbook")):
		err = ErrUnsupported
	case !bytes.HasPrefix(head, []byte("<")) || !markupStart.Match(head):
		err = b.separated(text)
	case isXMLSpreadsheet(head):
		err = b.xmlSheets(bytes.NewReader(text))
	default:
		if err = b.html(text); err == ErrNotTable && b.large {
			err = b.records(func() io.Reader { return bytes.NewReader(text) })
		}
	}
	if err == nil && !b.large && b.transcoded && bytes.Contains(text, []byte(replacement)) && !IsKnownText(content) { // an import judges each row
		return b.encodingError()
	}
	return err
}

// isXMLSpreadsheet takes the beginning of a text in lower case.
func isXMLSpreadsheet(head []byte) bool {
	has := func(text string) bool { return bytes.Contains(head, []byte(text)) }
	return has("urn:schemas-microsoft-com:office:spreadsheet") && has("workbook ") && !has("<html") || has("opendocument.spreadsheet")
}

// MayBeSpreadsheet is false for XML that is no table to [Read].
func MayBeSpreadsheet(content []byte) bool {
	head, _ := typed.Decode(content[:min(len(content), HeadBytes)])
	head = bytes.ToLower(bytes.TrimSpace(head))
	return !markupStart.Match(head) || bytes.Contains(head, []byte("spreadsheet")) || bytes.Contains(head, []byte("<table")) || bytes.Contains(head, []byte("<html"))
}

var (
	markupStart   = regexp.MustCompile(`^<[?!a-z]|^<[^,\t>]+>[^,\t]*<`)
	separatorLine = regexp.MustCompile(`^"?sep=(.)"?[,;\t]*\n`)
	blankRuns     = regexp.MustCompile(`[ \x{3000}]{2,}|\x{3000}`)
)

// separated reads CSV with any usual separator and line end. Rows are numbered as a spreadsheet shows them.
func (b *builder) separated(content []byte) error {
	text := &separatedText{rest: bytes.TrimRight(content, "\x00\x1A")}
	head := text.head()
	comma := separator(head)
	if m := separatorLine.FindStringSubmatch(head); m != nil && strings.Contains(separators, m[1]) {
		comma, text.skip = []rune(m[1])[0], len(m[0])
	}
	if text.aligned = comma == 0; text.aligned { // columns that are lined up with blanks, or a single one
		comma = '\t'
	}
	for line := range text.lines() { // the library would hold all cells of a row first
		if len(line) > 1<<20 && strings.Count(line, string(comma)) > 1<<16 {
			return LimitError{LimitColumns, MaxColumns}
		}
	}
	c := csvReader(new(*text), comma)
	within := 0 // line ends inside cells, which begin no new row
	for {
		cells, err := c.Read()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return damaged(err)
		}
		line, _ := c.FieldPos(0)
		row := line - 1 - within
		for i, cell := range cells {
			breaks := strings.Count(cell, "\n")
			if breaks > 0 && swallowsRows(cell, comma) {
				return b.unquoted(text, comma)
			}
			within += breaks
			cells[i] = unguarded(cell)
		}
		if err := b.setRow(row, cells); err != nil {
			return err
		}
		if text.aligned { // blanks at the end of a line are no cell
			cells = nil
		}
		b.setWidth(row, len(cells))
	}
}

func csvReader(text io.Reader, comma rune) *csv.Reader {
	c := csv.NewReader(text)
	c.Comma, c.LazyQuotes, c.FieldsPerRecord, c.ReuseRecord = comma, true, -1, true
	c.TrimLeadingSpace = comma != '\t'
	return c
}

// swallowsRows reports a cell that began with a quotation mark that was meant as text: each of its lines has separators, and it holds a lone
// quotation mark or runs to the end of a line.
func swallowsRows(cell string, comma rune) bool {
	if !strings.Contains(cell, `"`) && !strings.HasSuffix(cell, "\n") && strings.Count(cell, string(comma)) < 3*(strings.Count(cell, "\n")+1) {
		return false
	}
	lines := strings.Split(strings.TrimRight(cell, "\n"), "\n")
	return !slices.ContainsFunc(lines, func(line string) bool { return line != "" && !strings.ContainsRune(line, comma) })
}

// unquoted reads the text again with one row on each line, so that a stray quotation mark hides no rows.
func (b *builder) unquoted(text *separatedText, comma rune) error {
	b.sheet, b.unreadAt = Sheet{}, nil
	row := 0
	for line := range text.lines() {
		line = strings.TrimSuffix(line, "\n")
		cells := strings.Split(line, string(comma))
		if strings.Contains(line, `"`) {
			c := csvReader(strings.NewReader(line), comma)
			c.LazyQuotes = false
			if quoted, err := c.Read(); err == nil {
				cells = quoted
			}
		}
		for i := range cells {
			cells[i] = unguarded(cells[i])
		}
		if err := b.setRow(row, cells); err != nil {
			return err
		}
		b.setWidth(row, len(cells))
		row++
	}
	return nil
}

// unguarded removes what exports put around a value so that Excel keeps it as text: ="0001" and '0001.
func unguarded(cell string) string {
	if inner, ok := strings.CutPrefix(cell, `="`); ok && strings.HasSuffix(inner, `"`) {
		return strings.ReplaceAll(inner[:len(inner)-1], `""`, `"`)
	}
	if len(cell) > 1 && cell[0] == '\'' && strings.IndexByte("0123456789=+-@", cell[1]) >= 0 && !strings.HasSuffix(cell, "'") {
		return cell[1:]
	}
	return cell
}

const separators = ",\t;|，；"

// separator returns the sign that splits the first lines into the most cells in rows of equal length, or 0. A row of headings decides.
func separator(text string) (best rune) {
	sample, most := text[:min(len(text), 32<<10)], 0
	for _, comma := range separators {
		if !strings.ContainsRune(sample, comma) {
			continue
		}
		c, rowsOf, score, headings := csvReader(strings.NewReader(sample), comma), map[int]int{}, 0, 0
		for range maxHeadingRow {
			cells, err := c.Read()
			if err != nil {
				break
			}
			rowsOf[len(cells)]++
			score = max(score, rowsOf[len(cells)]*rowsOf[len(cells)]*min(len(cells)-1, 8))
			headings = max(headings, known(cells[:min(len(cells), MaxColumns)], Names(nil)))
		}
		if headings > 1 {
			score += headings << 20
		}
		if score > most {
			best, most = comma, score
		}
	}
	return best
}
