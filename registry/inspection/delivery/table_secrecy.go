package delivery

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"

	"dengbei/registry/intake"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Secrecy is [Classified], but it looks into every file for a table, whatever the file is called. Beside the faults that fail, it returns
// the questions for an officer as warnings: every other classified level, marks in cells, and what cannot be read.
func Secrecy(ctx context.Context, t Tree, columns map[string]string) ([]Fault, error) {
	return searchTree(ctx, t, columns, true)
}

// searchTable looks at every sheet of a file if it is a table.
func (r *reading) searchTable(i int, at nesting) error {
	file, names := r.files[i], table.Names(r.opt.Columns)
	named := hasTableName(file.Path) && !isSystemFile(file.Path)
	content, err := r.tableBytes(i, func(head []byte) bool { return table.MayBeMarked(head, names) })
	if content == nil && err == nil && named && file.SizeBytes > table.MaxBytes {
		err = r.searchLargeText(i, names)
	}
	isText := table.Sniff(content) == table.Text
	var sheets []Sheet
	if content != nil && (!isText || table.MayBeMarked(content, names) || named && !table.IsKnownText(content)) {
		if at.single != nil {
			if table.MemoExtension(content) != "" { // some cells are in another file
				r.entered++
				return nil
			}
			at.single.parsing.Lock()
			defer at.single.parsing.Unlock()
		}
		budget := table.Budget(table.MaxMemory)
		sheets, _, err = r.readSheets(i, content, &budget)
	}
	if err != nil && tableProblem(err) == "" {
		return err
	}
	names = names.InAnyCase(sheets...)
	var found secrecy.List
	for j := range sheets {
		if s := &sheets[j]; !isText || named || s.HasHeadings(names) { // else it is prose, which item X-2 reads
			found.Sheet(r.ctx, s, names)
		}
		if heading := unreadLevel(&sheets[j], names); heading != "" {
			at.ask("secrecy_table_unread", file.Path, "problem", "column "+heading)
		}
	}
	if len(found.Marks) > 0 {
		if refused, err := r.refuseRows(file.Path, at); refused || err != nil {
			return err
		}
	}
	for _, m := range found.Marks {
		at.ask("secrecy_cell", file.Path, append(cellParams(m.Sheet, m.Cell, m.Line), "mark", m.Text)...)
	}
	if found.More > 0 {
		at.ask("secrecy_more", file.Path, "count", strconv.Itoa(found.More))
	}
	switch {
	case err == nil, errors.Is(err, table.ErrNotTable) && (!named || isText):
	case named, content == nil && errors.Is(err, table.ErrTooLarge), table.ShowsTable(content, names):
		at.ask("secrecy_table_unread", file.Path, "problem", err.Error())
	}
	return r.ctx.Err()
}

func cellParams(sheet, cell string, row int) []string {
	params := []string{"cell", cell, "row", strconv.Itoa(row)}
	if sheet != "" {
		params = append(params, "sheet", sheet)
	}
	return params
}

// refuseRows refuses the rows of a table that declare a level, if it is a catalogue of the files around it or of its bag.
func (r *reading) refuseRows(file string, at nesting) (refused bool, _ error) {
	if r.folded == nil {
		r.names()
		r.catalogues = map[string]*catalogues{}
	}
	around := *r
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if path.Base(dir)+"/" == bagPayload && r.has(path.Join(path.Dir(dir), bagDeclaration)) {
			around.enter(dir + "/")
			break
		}
	}
	found := around.findCatalogues(false)
	if i := slices.IndexFunc(found.taken, func(c *catalogue) bool { return c.path == file }); i >= 0 && found.err == nil {
		for _, row := range found.taken[i].rows {
			if params := row.declaration(); params != nil {
				at.refuse(file, params...)
				refused = true
			}
		}
	}
	return refused, found.err
}

// cells returns a row as elements. A heading for the level stays as it is written, since 密级（原） is no 密级.
func (r *row) cells() []intake.Element {
	elements := make([]intake.Element, min(len(r.Cells), len(r.Columns)))
	for n, c := range r.Columns[:len(elements)] {
		if elements[n] = (intake.Element{Name: c.Heading, Value: r.Cells[n]}); c.Element == table.Level && !typed.NamesLevel(c.Heading) {
			elements[n].Name = table.Level
		}
	}
	return elements
}

// declaration returns the parameters that name the cell in which a row declares a level for its files, or nil.
func (r *row) declaration() []string {
	if len(r.files) == 0 {
		return nil
	}
	cells := r.cells()
	if !declares(cells) {
		return nil
	}
	return cellParams(r.sheet.name, table.ColumnName(slices.IndexFunc(cells, isClassified))+strconv.Itoa(r.Row+1), r.Row+1)
}

// searchLargeText returns [table.ErrTooLarge] if a text that is too large to be read as a table mentions secrecy anywhere.
func (r *reading) searchLargeText(i int, names table.Names) error {
	f, err := r.open(i)
	if err != nil {
		return err
	}
	defer f.Close()
	in := bufio.NewReaderSize(f, textHeadBytes)
	head, _ := in.Peek(textHeadBytes) // an error comes again below
	text := typed.Encoding(head).NewDecoder().Reader(in)
	const overlap = 256 // so that no word is cut in two
	block := make([]byte, 1<<20)
	for kept := 0; r.ctx.Err() == nil; kept = copy(block, block[len(block)-overlap:]) {
		n, err := io.ReadFull(text, block[kept:])
		switch {
		case table.MayBeMarked(bytes.ToValidUTF8(block[:kept+n], nil), names):
			return fmt.Errorf("%w: more than %d MB", table.ErrTooLarge, table.MaxBytes>>20)
		case isDamage(err):
			return fmt.Errorf("%w: %w", table.ErrDamaged, err)
		case err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return fmt.Errorf("read %q: %w", r.files[i].Path, err)
		}
	}
	return r.ctx.Err()
}
