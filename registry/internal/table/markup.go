package table

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"strings"

	"golang.org/x/net/html"
)

// html reads the tables of a page as one sheet, a row below the other.
func (b *builder) html(text []byte) error {
	var (
		z           = html.NewTokenizer(bytes.NewReader(text))
		row, column = -1, 0
		cell        strings.Builder
		open, code  bool // in a cell; in a script or style
		width       int
		takenUntil  [MaxColumns]int // by column, the first row that no cell from above reaches
	)
	endCell := func() error {
		if !open {
			return nil
		}
		value := strings.TrimSpace(cell.String())
		cell.Reset()
		open, column = false, column+width
		return b.set(row, column-width, value)
	}
	for {
		kind := z.Next()
		t := z.Token()
		var err error
		switch {
		case kind == html.ErrorToken && row < 0:
			return ErrNotTable
		case kind == html.ErrorToken:
			return endCell()
		case kind == html.TextToken:
			if open && !code {
				cell.WriteString(sourceBreaks(t.Data))
			}
		case t.Data == "script" || t.Data == "style":
			code = kind == html.StartTagToken
		case t.Data == "br" && open:
			cell.WriteByte('\n')
		case t.Data == "tr" || t.Data == "table":
			if err = endCell(); t.Data == "tr" && kind != html.EndTagToken {
				row, column = row+1, 0
			}
		case t.Data == "td" || t.Data == "th":
			if err = endCell(); err != nil || kind == html.EndTagToken {
				break
			}
			row = max(row, 0)
			for column < MaxColumns && takenUntil[column] > row {
				column++
			}
			height := span(t, "rowspan")
			open, width = true, min(span(t, "colspan"), MaxColumns)
			for c := column; c < min(column+width, MaxColumns) && height > 1; c++ {
				takenUntil[c] = row + height
			}
			err = b.merge(merge{row, row + height - 1, column})
		}
		if err != nil {
			return err
		}
	}
}

// sourceBreaks turns a line break of the source, with the indentation behind it, into one blank.
func sourceBreaks(s string) string {
	if !strings.ContainsAny(s, "\r\n") {
		return s
	}
	return strings.Join(strings.Fields(s), " ")
}

func span(t html.Token, name string) int {
	for _, a := range t.Attr {
		if a.Key == name {
			return max(whole(a.Val, 1), 1)
		}
	}
	return 1
}

func (b *builder) openDocument(z *zip.Reader) error {
	for _, f := range z.File {
		if f.Name == "content.xml" {
			content, err := readPart(f, maxUnpacked)
			if err != nil {
				return err
			}
			return b.xmlSheets(bytes.NewReader(content))
		}
	}
	return damaged(io.ErrUnexpectedEOF)
}

// maxDepth is how deep the elements of a spreadsheet in XML may lie.
const maxDepth = 64

// xmlCell is a cell of XML Spreadsheet 2003 or OpenDocument while it is read.
type xmlCell struct {
	text           []byte
	value          string // of a date or a number, which counts instead of the text
	isDate         bool
	repeats, width int
}

// xmlSheets reads XML Spreadsheet 2003, whose elements begin with a capital, and OpenDocument.
func (b *builder) xmlSheets(text io.Reader) error {
	d := xml.NewDecoder(text)
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // it is UTF-8 by now
	var (
		row, column, rows, depth int
		cell                     *xmlCell
		style                    string
		hidden                   = map[string]bool{} // styles of hidden sheets
	)
	for {
		t, err := d.Token()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return damaged(err)
		}
		switch t := t.(type) {
		case xml.StartElement:
			if depth++; depth > maxDepth {
				return LimitError{LimitDepth, maxDepth}
			}
			switch t.Name.Local {
			case "style":
				style = attribute(t, "name")
			case "table-properties":
				hidden[style] = attribute(t, "display") == "false"
			case "Worksheet", "table":
				row, err = 0, b.beginSheet(attribute(t, "Name")+attribute(t, "name"), hidden[attribute(t, "style-name")])
			case "Row", "table-row":
				row, column = whole(attribute(t, "Index"), row+1)-1, 0
				rows = max(whole(attribute(t, "number-rows-repeated"), 1), 1)
			case "Cell", "table-cell", "covered-table-cell":
				column = whole(attribute(t, "Index"), column+1) - 1
				cell = &xmlCell{value: cmp.Or(attribute(t, "date-value"), attribute(t, "value")), isDate: attribute(t, "date-value") != "",
					repeats: whole(attribute(t, "number-columns-repeated"), 1), width: 1 + whole(attribute(t, "MergeAcross"), 0)}
				err = b.merge(merge{row, row + whole(attribute(t, "MergeDown"), 0) + whole(attribute(t, "number-rows-spanned"), 1) - 1, column})
			case "Data":
				if cell != nil {
					cell.isDate = attribute(t, "Type") == "DateTime"
				}
			case "Comment", "annotation":
				depth, err = depth-1, d.Skip()
			case "Visible":
				var state string
				depth, err = depth-1, d.DecodeElement(&state, &t)
				b.sheet.Hidden = strings.Contains(state, "Hidden")
			case "p":
				cell.add("\n")
			case "s":
				cell.add(" ")
			}
			if err != nil && !errors.Is(err, ErrTooLarge) && b.ctx.Err() == nil {
				err = damaged(err)
			}
		case xml.CharData:
			if cell.add(string(t)); b.large && cell != nil && len(cell.text) > maxTokenBytes {
				return errLongToken
			}
		case xml.EndElement:
			switch depth--; t.Name.Local {
			case "Row", "table-row":
				row += rows
			case "Cell", "table-cell", "covered-table-cell":
				if cell != nil {
					if b.format != nil && cell.value != "" && len(bytes.TrimSpace(cell.text)) > 0 {
						cell.value, cell.isDate = "", false
					}
					err = b.repeat(row, rows, column, cell.repeats, cell.String())
					column, cell = column+cell.repeats*cell.width, nil
				}
			}
		}
		if err != nil {
			return err
		}
	}
}

func (c *xmlCell) add(text string) {
	if c != nil {
		c.text = append(c.text, text...)
	}
}

func (c *xmlCell) String() string {
	shown := strings.TrimSpace(string(c.text))
	switch {
	case c.isDate:
		day := strings.Replace(strings.TrimSuffix(cmp.Or(c.value, shown), ".000"), "T", " ", 1)
		return strings.TrimSuffix(day, " 00:00:00")
	case c.value != "" && strings.TrimLeft(shown, "0") != c.value: // zeros before a number are kept
		return c.value
	}
	return shown
}

// repeat fills a block of cells. An empty one may reach to the end of the sheet.
func (b *builder) repeat(row, rows, column, columns int, value string) error {
	if strings.TrimSpace(value) == "" || columns == 0 {
		return nil
	}
	for r := range rows {
		for c := range columns {
			if err := b.set(row+r, column+c, value); err != nil {
				return err
			}
		}
	}
	return nil
}
