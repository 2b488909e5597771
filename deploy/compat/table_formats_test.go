//go:build e2e

package compat

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"html"
	"strconv"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/simplifiedchinese"
)

// table is a catalogue. Its cells are text, which a format converts to the column's type if it has that type.
type table struct {
	columns []column
	rows    [][]string
}

type column struct {
	heading string
	kind    cellKind
}

// cellKind is the type of a column, by its letter in FoxPro.
type cellKind byte

const (
	textCell     cellKind = 'C'
	numberCell   cellKind = 'N'
	integerCell  cellKind = 'I'
	logicalCell  cellKind = 'L' // T or F
	dateCell     cellKind = 'D' // as 1980-03-05
	dateTimeCell cellKind = 'T' // likewise, at midnight
	memoCell     cellKind = 'M'
)

// null is a cell without a value, in a format that has such cells.
const null = "null"

// tableFormat writes a table to a file, and to any that belong beside it.
type tableFormat struct {
	name, file string
	encode     func(*testing.T, table) (content []byte, beside files)
}

var (
	csvTable    = tableFormat{"CSV", "目录.csv", encodeCSV}
	gbkTable    = tableFormat{"GBK", "目录.csv", encodeGBK}
	xlsxTable   = tableFormat{"XLSX", "目录.xlsx", encodeXLSX}
	xmlSheet    = tableFormat{"XML sheet", "目录.xml", encodeXMLSheet}
	xmlList     = tableFormat{"XML list", "目录.xml", encodeXMLList}
	foxProTable = tableFormat{"FoxPro", "目录.dbf", encodeFoxPro}
)

func (c table) withHeadings() [][]string {
	var headings []string
	for _, column := range c.columns {
		headings = append(headings, column.heading)
	}

	return append([][]string{headings}, c.rows...)
}

func encodeCSV(t *testing.T, c table) ([]byte, files) {
	var out bytes.Buffer
	check(t, csv.NewWriter(&out).WriteAll(c.withHeadings()))

	return out.Bytes(), nil
}

func encodeGBK(t *testing.T, c table) ([]byte, files) {
	text, _ := encodeCSV(t, c)
	return gbk(t, string(text)), nil
}

func gbk(t *testing.T, text string) []byte {
	encoded, err := simplifiedchinese.GBK.NewEncoder().Bytes([]byte(text))
	check(t, err)

	return encoded
}

func encodeXLSX(t *testing.T, c table) ([]byte, files) {
	const sheet = "Sheet1"
	book := excelize.NewFile()
	defer book.Close()

	for y, row := range c.withHeadings() {
		for x, value := range row {
			cell, err := excelize.CoordinatesToCellName(x+1, y+1)
			check(t, err)

			switch kind := c.columns[x].kind; {
			case y > 0 && kind == integerCell:
				err = book.SetCellInt(sheet, cell, integerOf(t, value))
			case y > 0 && kind == logicalCell:
				err = book.SetCellBool(sheet, cell, value == "T")
			case y > 0 && kind == dateCell:
				err = book.SetCellValue(sheet, cell, dateOf(t, value))
			default:
				err = book.SetCellStr(sheet, cell, value)
			}
			check(t, err)
		}
	}

	out, err := book.WriteToBuffer()
	check(t, err)

	return out.Bytes(), nil
}

const xmlDeclaration = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"

// encodeXMLSheet writes XML Spreadsheet 2003.
func encodeXMLSheet(_ *testing.T, c table) ([]byte, files) {
	const namespace = "urn:schemas-microsoft-com:office:spreadsheet"
	out := fmt.Appendf([]byte(xmlDeclaration), `<Workbook xmlns=%q xmlns:ss=%[1]q><Worksheet ss:Name="目录"><Table>`, namespace)

	for _, row := range c.withHeadings() {
		out = append(out, "<Row>"...)
		for _, value := range row {
			out = fmt.Appendf(out, `<Cell><Data ss:Type="String">%s</Data></Cell>`, html.EscapeString(value))
		}
		out = append(out, "</Row>\n"...)
	}

	return append(out, "</Table></Worksheet></Workbook>\n"...), nil
}

func encodeXMLList(_ *testing.T, c table) ([]byte, files) {
	out := []byte(xmlDeclaration + "<文件目录>\n")

	for _, row := range c.rows {
		out = append(out, "<文件>"...)
		for x, value := range row {
			out = fmt.Appendf(out, "<%s>%s</%[1]s>", c.columns[x].heading, html.EscapeString(value))
		}
		out = append(out, "</文件>\n"...)
	}

	return append(out, "</文件目录>\n"...), nil
}

func integerOf(t *testing.T, cell string) int64 {
	n, err := strconv.ParseInt(cell, 10, 32)
	check(t, err)

	return n
}

func dateOf(t *testing.T, cell string) time.Time {
	date, err := time.Parse(time.DateOnly, cell)
	check(t, err)

	return date
}
