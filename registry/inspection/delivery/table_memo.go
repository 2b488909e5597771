package delivery

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// readSheets reads file i as a table, with its memo file if it has one. It also returns the path of that, or "".
func (r *reading) readSheets(i int, content []byte, budget *table.Budget) (_ []Sheet, memoPath string, err error) {
	var memo []byte
	file, found := r.memoOf(r.files[i].Path, table.MemoExtension(content))
	if found && file.SizeBytes <= table.MaxBytes {
		if memo, err = r.readMemo(file); err != nil {
			return nil, "", err
		}
	}

	read := table.ReadWithMemo
	if r.asRelease05 {
		read = table.ReadAsRelease05
	}
	sheets, err := read(r.ctx, content, memo, budget)
	return sheets, file.Path, err
}

// memoOf finds the file that has the name of a table with another extension, in any case of letters.
func (r *reading) memoOf(tablePath, extension string) (intake.File, bool) {
	if extension == "" {
		return intake.File{}, false
	}
	if r.memos == nil {
		r.memos = map[string][]intake.File{}
		for _, f := range r.tree.Files {
			if ext := strings.ToLower(path.Ext(f.Path)); ext == ".dbt" || ext == ".fpt" {
				r.memos[fold(f.Path)] = append(r.memos[fold(f.Path)], f)
			}
		}
	}

	stem := strings.TrimSuffix(tablePath, path.Ext(tablePath))
	alike := r.memos[fold(stem+extension)]
	if len(alike) == 0 {
		return intake.File{}, false
	}
	return alike[max(slices.IndexFunc(alike, func(f intake.File) bool { return strings.HasPrefix(f.Path, stem) }), 0)], true
}

// readMemo returns as much of a memo file as is there. The cells that need the rest are named as unread.
func (r *reading) readMemo(file intake.File) ([]byte, error) {
	f, err := r.tree.Open(file.Path)
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", file.Path, err)
	}
	defer f.Close()

	memo, err := io.ReadAll(io.LimitReader(f, file.SizeBytes))
	if err != nil && !isDamage(err) {
		return nil, fmt.Errorf("read %q: %w", file.Path, err)
	}
	return memo, nil
}

// unreadFault names a column that cannot be read in some rows, counted from 0.
func unreadFault(h *table.Headings, u *table.Unread, rows []int) Fault {
	heading := ""
	if u.Column < len(h.Columns) {
		heading = h.Columns[u.Column].Heading
	}
	return Fault{Code: "column_" + string(u.Cause), Fail: true, Params: map[string]string{
		"letter": table.ColumnName(u.Column), "heading": heading, "rows": someRows(rows),
	}}
}

func someRows(rows []int) string {
	const most = 100 // characters
	return clip.Fit(rowRanges(rows), most)
}

// warnOfMisread names the cells of a submission's catalogue that cannot be read, and the rows whose values may be shifted.
func (r *reading) warnOfMisread(c *catalogue, s *catalogueSheet) {
	for i := range s.Unread {
		f := unreadFault(s.Headings[0], &s.Unread[i], s.Unread[i].Rows)
		r.warn(f.Code, c.place(s.name), "letter", f.Params["letter"], "heading", f.Params["heading"], "rows", f.Params["rows"])
	}
	r.warnOfUnheaded(c, s)
	if len(s.Overlong) > 0 {
		r.warn("row_overlong", c.place(s.name), "rows", someRows(s.Overlong))
	}
}

// warnOfUnheaded names the cells that no item gets, since their column has no heading.
func (r *reading) warnOfUnheaded(c *catalogue, s *catalogueSheet) {
	rows := map[int][]int{} // by column
	for _, e := range s.Entries {
		if _, named := slices.BinarySearch(s.Overlong, e.Row); named {
			continue
		}
		for column, cell := range e.Cells {
			if (column >= len(e.Columns) || e.Columns[column].Element == "") && !typed.IsPlaceholder(cell) {
				rows[column] = append(rows[column], e.Row)
			}
		}
	}

	for _, column := range slices.Sorted(maps.Keys(rows)) {
		r.warn("column_no_heading", c.place(s.name), "letter", table.ColumnName(column), "rows", someRows(rows[column]))
	}
}

// unreadLevel returns the heading of a column for the secrecy level that has cells which cannot be read, or "".
func unreadLevel(s *Sheet, names table.Names) string {
	for _, u := range table.UnreadOf(s) {
		for _, cells := range s.Rows[:min(u.Rows[0], len(s.Rows))] {
			if u.Column < len(cells) && (typed.NamesLevel(cells[u.Column]) || names.Element(cells[u.Column]) == table.Level) {
				return cells[u.Column]
			}
		}
	}
	return ""
}
