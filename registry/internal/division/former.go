package division

import "dengbei/registry/registrypb"

// WithFormer returns the table with the former names of its divisions, oldest first.
func (t *Table) WithFormer(names []*registrypb.FormerName) *Table {
	next := *t
	next.former = names
	return &next
}

// FullNameAt is [Table.FullName] at an instant, as far as former names are known.
func (t *Table) FullNameAt(code string, millis int64) string {
	for _, f := range t.former {
		if f.GetCode() == code && millis <= f.GetUntilMillis() {
			return f.GetName()
		}
	}
	return t.FullName(code)
}
