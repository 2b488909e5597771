package delivery

import (
	"maps"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// elementColumn is under which a description keeps how a column of the catalogue is called in DA/T 46, as "文件标题=题名".
const elementColumn = "目录列对应"

// Columns returns the mapping of columns that a description was made with, for [Options.Columns].
func Columns(elements []intake.Element) map[string]string {
	m := map[string]string{}
	for _, e := range elements {
		if column, name, ok := strings.Cut(e.Value, "="); ok && e.Name == elementColumn {
			m[column] = name
		}
	}
	return m
}

// ParseColumns reads the mapping of a unit's catalogues: on each line the heading of a column, "=" and the element that it stands for, by its
// name in DA/T 46 or a usual heading. Empty lines and those that begin with # are passed over. A line that is none gives its number and false.
func ParseColumns(b []byte) (m map[string]string, wrongLine int, ok bool) {
	m = map[string]string{}
	text, ok := Text(b)
	if !ok {
		return nil, 1, false
	}
	for n, line := range typed.Lines(text) {
		if line = strings.TrimSpace(typed.Narrow(line)); line == "" || line[0] == '#' {
			continue
		}
		column, name, ok := strings.Cut(line, "=")
		if !ok {
			column, name, ok = typed.CutLabel(line)
		}
		if column, name = typed.Compact(column), strings.TrimRight(typed.Compact(name), ";,。"); !ok || column == "" || name == "" {
			return nil, n + 1, false
		}
		m[column] = name
	}
	return m, 0, true
}

// ColumnElements is the inverse of [Columns].
func ColumnElements(columns map[string]string) (elements []intake.Element) {
	for _, heading := range slices.Sorted(maps.Keys(columns)) {
		elements = append(elements, intake.Element{Name: elementColumn, Value: heading + "=" + columns[heading]})
	}
	return elements
}

// addStatedColumns takes over the mapping that a package states itself, as a packed bag does. The sender's goes before it.
func (r *reading) addStatedColumns() {
	all := Columns(r.out.Metadata)
	maps.Copy(all, r.opt.Columns)
	r.opt.Columns = all
}

// describeColumns adds to the description what it lacks of the mapping, which is all that the centre gets of it.
func (r *reading) describeColumns(form string) {
	if r.asRelease05 && form != FormTable && form != FormCatalogue {
		return
	}

	stated, lacking := Columns(r.out.Metadata), maps.Clone(r.opt.Columns)
	maps.DeleteFunc(lacking, func(heading, element string) bool {
		has, ok := stated[heading]
		return ok && has == element
	})
	if len(lacking) > 0 {
		r.describe(slices.Concat(r.out.Metadata, ColumnElements(lacking)))
	}
}

// useHeading returns what the mapping says of a heading, and notes that it was found.
func (r *reading) useHeading(heading string) string {
	key := table.Names(r.opt.Columns).Key(heading)
	if key == "" {
		return ""
	}

	if r.usedColumns == nil {
		r.usedColumns = map[string]bool{}
	}
	r.usedColumns[table.FoldHeading(key)] = true
	return table.Names(r.opt.Columns).Element(heading)
}

// mapElements applies the mapping to an item that is described in XML. The names of its standard stay, and so do their values: beside
// one of these, only an element that can restrict the item is mapped.
func (r *reading) mapElements(it *Item) {
	if len(r.opt.Columns) == 0 || r.asRelease05 {
		return
	}
	if r.opt.AnyCase {
		var names []string
		for _, e := range it.Metadata {
			names = append(names, e.Name)
		}
		r.opt.Columns = table.Names(r.opt.Columns).InAnyCase(Sheet{Rows: [][]string{names}})
	}

	for i, e := range it.Metadata {
		element, usual := table.Names(r.opt.Columns).Element(e.Name), table.Names(nil).Element(e.Name)
		restricts := element == table.Level || element == table.TradeSecret || element == table.Opening
		switch {
		case element == usual:
			r.useHeading(e.Name)
		case usual == "" && !typed.NamesLevel(e.Name) && (restricts || value(it.Metadata, element) == ""):
			it.Metadata[i].Name = r.useHeading(e.Name)
		case restricts:
			it.Metadata = append(it.Metadata, intake.Element{Name: r.useHeading(e.Name), Value: e.Value})
		}
	}
}

// nameUnusedColumns warns of each line of the mapping that had no effect. It is only a note for a package without items and tables, since
// a unit's saved mapping comes with all that it submits.
func (r *reading) nameUnusedColumns(form string) {
	if len(r.opt.Columns) == 0 {
		return
	}
	say := r.warn
	if r.out.Items == 0 && !slices.ContainsFunc(r.files, func(f intake.File) bool { return hasTableName(f.Path) }) {
		say = r.note
	}

	stated := Columns(r.out.Metadata)
	for _, heading := range slices.Sorted(maps.Keys(r.opt.Columns)) {
		applied := form == FormTransfer && stated[heading] == r.opt.Columns[heading] // by the packer, which made the XML of a table
		if !applied && heading != columnImported && !r.usedColumns[table.FoldHeading(heading)] {
			say("mapping_unused", "", "heading", heading, "element", r.opt.Columns[heading])
		}
	}
}
