package delivery

import (
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/typed"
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
