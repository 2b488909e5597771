package delivery

import (
	"slices"

	"dengbei/registry/typed"
)

// Senders up to release 0.5 leave the mapping out of a bag's description, and the centre cannot tell them from others. So it looks for
// what a mapping would have read.

// nameUnmappedLabels warns of each unknown column with a value that would restrict its item.
func (r *reading) nameUnmappedLabels(c *catalogue) {
	named := map[string]bool{}
	for _, row := range c.rows {
		for n, cell := range row.Cells[:min(len(row.Cells), len(row.Columns))] {
			if col := row.Columns[n]; !col.Known && col.Heading != "" && !named[col.Heading] && restricts(cell) && !typed.NamesLevel(col.Heading) {
				named[col.Heading] = true
				r.warn("mapping_missing", c.path, "heading", col.Heading)
			}
		}
	}
}

// restricts reports a cell that is nothing but a label or an opinion against opening.
func restricts(cell string) bool {
	const longest = len("核心商业秘密") + 6 // with brackets
	if cell == "" || len(cell) > longest {
		return false
	}
	level := typed.ParseLevel(cell)
	return level == typed.TradeSecret || level == typed.Restricted || slices.Contains([]string{"控制", "控制使用", "不开放"}, typed.Compact(cell))
}

// nameUnreadCatalogue warns if a file of a bag looks like its catalogue and was not read as one, so that none of its labels counts.
func (r *reading) nameUnreadCatalogue() {
	if i := slices.IndexFunc(r.out.Faults, func(f Fault) bool { return f.Code == "table_unused" }); i >= 0 {
		r.look("1-12", 0, 0)
		r.warn("mapping_missing_table", r.out.Faults[i].Path)
	}
}
