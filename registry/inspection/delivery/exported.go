package delivery

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"

	"dengbei/registry/internal/table"
)

// The headings of the two columns of an exported catalogue that are no elements. docs/formats/restored.md specifies it.
const (
	exportedID    = "件编号（登备导出）"
	exportedPaths = "文件路径（登备导出）"
)

// WriteExported returns the CSV catalogue with which items leave an archive. The Path of each is its ID. [HoldingsFile.Read] gives each
// exactly its metadata and files again.
func WriteExported(items []Item) []byte {
	rows := literalRows(items, exportedPaths)
	rows[0] = slices.Insert(rows[0], 0, exportedID)
	for n, it := range items {
		rows[n+1] = slices.Insert(rows[n+1], 0, it.Path)
	}

	for _, cells := range rows {
		for i, cell := range cells {
			if strings.IndexAny(strings.TrimLeft(cell, " "), "=+-@\t\r\n'＝＋－＠") == 0 { // or a spreadsheet would compute it
				cells[i] = "'" + cell
			}
		}
	}
	b := bytes.NewBufferString("\uFEFF")
	_ = csv.NewWriter(b).WriteAll(rows) // a buffer takes all
	return b.Bytes()
}

// sheets reads the cells of a file. A catalogue as [WriteExported] has made it is read without guessing its separator.
func (f HoldingsFile) sheets(ctx context.Context, budget *table.Budget) ([]Sheet, error) {
	if f.Stream != nil {
		return table.ReadXML(ctx, f.Stream, budget)
	}

	text, hasMark := bytes.CutPrefix(f.Content, []byte("\uFEFF"))
	if !hasMark || !bytes.HasPrefix(text, []byte(exportedID+",")) || !bytes.HasSuffix(text, []byte("\n")) {
		if f.Packed {
			return table.ReadPacked(ctx, f.Content, f.Memo, budget)
		}
		return table.ReadLarge(ctx, f.Content, f.Memo, budget)
	}

	if err := budget.Spend(len(text) + 16*bytes.Count(text, []byte(",")) + 256*bytes.Count(text, []byte("\n"))); err != nil {
		return nil, err
	}
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", table.ErrDamaged, err)
	}
	if len(rows[0]) > table.MaxColumns {
		return nil, TableLimitError{Limit: table.LimitColumns, Most: table.MaxColumns}
	}
	return []Sheet{{Rows: rows}}, nil
}

// isExported reports an exported catalogue, also one that a spreadsheet has saved again.
func isExported(sheets []Sheet) bool {
	hasRows := func(s Sheet) bool { return table.RowCount(&s) > 0 }
	isPaths := func(heading string) bool { return strings.TrimSpace(heading) == exportedPaths }
	return len(sheets) > 0 && hasRows(sheets[0]) && slices.ContainsFunc(table.RowAt(&sheets[0], 0), isPaths) && !slices.ContainsFunc(sheets[1:], hasRows)
}

// readExported takes each heading for the element of its name, and each row for an item.
func (f HoldingsFile) readExported(ctx context.Context, s *Sheet) *Holdings {
	table.Unpack(s)
	for _, cells := range s.Rows {
		for i, cell := range cells {
			cells[i] = strings.TrimPrefix(cell, "'")
		}
	}
	for i, heading := range s.Rows[0] {
		s.Rows[0][i] = strings.TrimSpace(heading)
	}
	headings := table.Literal(0, s.Rows[0])
	ids, paths := headings.Index(exportedID), headings.Index(exportedPaths)
	take := func(cells []string, column int) (cell string) { // so that it becomes no element
		if column >= 0 && column < len(cells) {
			cell, cells[column] = cells[column], ""
		}
		return cell
	}

	h := &Holdings{Name: s.Name, Taken: true, Headings: headings, Files: [][]string{}, levels: map[string]bool{}}
	var overlong []int
	for n, cells := range s.Rows[1:] {
		if !slices.ContainsFunc(cells, func(cell string) bool { return cell != "" }) {
			continue
		}
		if len(cells) > len(headings.Columns) {
			overlong = append(overlong, n+1)
		}

		take(cells, ids)
		files := strings.FieldsFunc(strings.TrimLeft(take(cells, paths), " "), func(c rune) bool { return c == '|' })
		for i, name := range files {
			files[i] = fromList.Replace(name)
		}
		h.Entries, h.Files = append(h.Entries, table.Entry{Headings: headings, Row: n + 1, Cells: cells}), append(h.Files, files)
	}

	layout := table.Layout{Headings: []*table.Headings{headings}, Entries: h.Entries, Overlong: overlong}
	h.row = row{catalogue: &catalogue{path: f.Name, imported: true}, sheet: &catalogueSheet{Layout: layout, name: s.Name}}
	h.listing = &listing{reading: newReading(ctx, Tree{}, Options{}), importing: true, eventTerms: map[string]string{}}
	return h
}
