package delivery

import (
	"slices"

	"dengbei/registry/internal/table"
)

// matchWithFallback is [reading.match]. Where a database's binary fields leave a row without files, it matches by the text fields alone,
// as releases up to 0.4 did. That counts only if every row then has files and no file loses its row, since page numbers that are ignored
// would otherwise give an item another one's page.
func (r *reading) matchWithFallback(all []*catalogue) []bool {
	listed := r.match(all)
	if allMatched(all) {
		return listed
	}

	whole := map[*row]*table.Entry{}
	for _, c := range all {
		for _, row := range c.rows {
			if text := table.WithoutBinary(row.Entry); text != row.Entry {
				whole[row], row.Entry = row.Entry, text
			}
		}
	}
	if len(whole) == 0 {
		return listed
	}
	byText := r.match(all)
	for row, entry := range whole {
		row.Entry = entry
	}

	better := allMatched(all)
	for file := range listed {
		better = better && (byText[file] || !listed[file])
	}
	if better {
		return byText
	}
	return r.match(all)
}

// allMatched reports whether every row that is no volume has files.
func allMatched(all []*catalogue) bool {
	lacksFiles := func(r *row) bool { return len(r.files) == 0 && !r.sheet.volumes }
	return !slices.ContainsFunc(all, func(c *catalogue) bool { return slices.ContainsFunc(c.rows, lacksFiles) })
}
