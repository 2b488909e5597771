package delivery

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"

	"dengbei/registry/internal/table"
	"dengbei/registry/item"
)

// columnImported is the key in [Options.Columns] whose value is the path of a catalogue that [WriteImported] has made. That file is then the
// only catalogue, and is read without any guess: headings are elements, every row is an item, and the last cell lists its files.
const columnImported = "存量导入目录"

var (
	intoList = strings.NewReplacer("%", "%25", "|", "%7C", "\r", "%0D", "\n", "%0A")
	fromList = strings.NewReplacer("%25", "%", "%7C", "|", "%0D", "\r", "%0A", "\n")
)

// WriteImported returns a CSV catalogue of items that is to lie at path, and the [Options.Columns] with which [Read] gives each item exactly
// its metadata and files. items[n] is row n+2.
func WriteImported(path string, items []Item) (content []byte, columns map[string]string) {
	rows := literalRows(items, "文件路径")
	for _, cells := range rows {
		for i, cell := range cells {
			if cell != "" && strings.IndexByte("=+-@\t'", cell[0]) >= 0 { // or a spreadsheet would compute it
				cells[i] = "'" + cell
			}
		}
	}
	b := bytes.NewBufferString("\uFEFF")
	_ = csv.NewWriter(b).WriteAll(rows) // a buffer takes all
	return b.Bytes(), map[string]string{columnImported: path}
}

// literalRows returns the headings and a row for each item: a column for each element, and a last one with the heading paths.
func literalRows(items []Item, paths string) [][]string {
	var headings []string
	columnsOf := map[string][]int{} // an element may come several times in a row
	rows := make([][]string, len(items)+1)
	for n, it := range items {
		seen, cells := map[string]int{}, make([]string, len(headings), len(headings)+1)
		for _, e := range it.Metadata {
			if seen[e.Name] == len(columnsOf[e.Name]) {
				columnsOf[e.Name], headings, cells = append(columnsOf[e.Name], len(headings)), append(headings, e.Name), append(cells, "")
			}
			cells[columnsOf[e.Name][seen[e.Name]]] = e.Value
			seen[e.Name]++
		}
		rows[n+1] = cells
	}
	for n, it := range items {
		list := make([]string, len(it.Files))
		for i, file := range it.Files {
			list[i] = intoList.Replace(file)
		}
		rows[n+1] = slices.Concat(rows[n+1], make([]string, len(headings)-len(rows[n+1])), []string{strings.Join(list, "|")})
	}
	rows[0] = append(headings, paths)
	return rows
}

// isWithoutFiles reports an entry that an import has registered although it is not digitised.
func (r *row) isWithoutFiles() bool {
	return r.catalogue.imported && r.Value(item.DigitisationElement) == item.NotDigitised
}

// readImported takes a file of [WriteImported] as the catalogue.
func (r *reading) readImported(found *catalogues, file int) error {
	c := &catalogue{file: file, path: r.files[file].Path, imported: true}
	found.taken = []*catalogue{c}
	content, err := r.tableBytes(file, func([]byte) bool { return true })
	if budget := table.Budget(table.MaxMemory); err == nil { // for cells and rows
		err = budget.Spend(32*bytes.Count(content, []byte(",")) + 256*bytes.Count(content, []byte("\n")))
	}
	if err != nil && tableProblem(err) == "" {
		return err
	}
	if c.problem = err; err != nil {
		return nil
	}
	rows, err := csv.NewReader(bytes.NewReader(bytes.TrimPrefix(content, []byte("\uFEFF")))).ReadAll()
	if err != nil || len(rows) < 2 || len(rows[0]) < 2 || len(rows[0]) > table.MaxColumns {
		c.problem = fmt.Errorf("%w: it is no catalogue of an import", table.ErrDamaged)
		return nil
	}
	for _, cells := range rows {
		for i, cell := range cells {
			cells[i] = strings.TrimPrefix(cell, "'")
		}
	}
	last := len(rows[0]) - 1
	sheet := &catalogueSheet{Layout: table.Layout{Headings: []*table.Headings{table.Literal(0, rows[0][:last])}, Entries: make([]table.Entry, len(rows)-1)}}
	c.sheets = []*catalogueSheet{sheet}
	for n, cells := range rows[1:] {
		sheet.Entries[n] = table.Entry{Headings: sheet.Headings[0], Row: n + 1, Cells: cells[:last]}
		entry := &row{Entry: &sheet.Entries[n], catalogue: c, sheet: sheet}
		for name := range strings.SplitSeq(cells[last], "|") {
			if name == "" && cells[last] == "" && entry.isWithoutFiles() {
				break
			}
			if i, ok := r.find(fromList.Replace(name)); ok && i != file && (!found.listed[i] || entry.Value(item.SharedPagesElement) != "") {
				entry.files, found.listed[i] = append(entry.files, i), true
			} else if len(entry.missing) < MaxFaults {
				entry.missing = append(entry.missing, name)
			}
		}
		c.rows = append(c.rows, entry)
	}
	return nil
}
