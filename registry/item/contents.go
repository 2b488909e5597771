package item

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/internal/clip"
)

// Contents describes some items for a paper.
type Contents struct {
	Items               int
	Fonds, Retention    []string // sorted; a last [More] stands for further ones
	FirstYear, LastYear int      // 0 if no item states one
	Rows                []Row    // of the first items
}

// Row is an item in a printed list.
type Row struct {
	Code, Title string // empty if they are withheld
	Files       int
	SizeBytes   int64
	Formats     []string
}

// More stands for values that a paper has no room for.
const More = "…"

// MaxRows bounds a printed list at some 150 sheets.
const MaxRows = 5000

const maxValues = 4

// Add counts an item. Its row is added apart.
func (c *Contents) Add(it *Item) {
	if !it.Accompanying {
		c.Merge(&Contents{Items: 1, Fonds: []string{it.Fonds}, Retention: []string{it.Retention}, FirstYear: it.Year, LastYear: it.Year})
	}
}

// AddRow lists an item, if there is room.
func (c *Contents) AddRow(it *Item, withheld bool) {
	if it.Accompanying || len(c.Rows) >= MaxRows {
		return
	}
	row := Row{Files: len(it.Files)}
	if !withheld {
		row.Code, row.Title = clip.Runes(it.Code, 50, More), clip.Runes(it.Title, 100, More)
	}
	for _, f := range it.Files {
		row.SizeBytes += f.SizeBytes
		if extension := strings.TrimPrefix(path.Ext(f.Path), "."); len(extension) <= 5 {
			row.Formats = withValues(row.Formats, strings.ToUpper(extension))
		}
	}
	c.Rows = append(c.Rows, row)
}

// Merge adds other contents.
func (c *Contents) Merge(o *Contents) {
	c.Items += o.Items
	c.Fonds, c.Retention = withValues(c.Fonds, o.Fonds...), withValues(c.Retention, o.Retention...)
	if o.FirstYear != 0 {
		c.FirstYear, c.LastYear = min(cmp.Or(c.FirstYear, o.FirstYear), o.FirstYear), max(c.LastYear, o.LastYear)
	}
	c.Rows = append(c.Rows, o.Rows[:min(len(o.Rows), MaxRows-len(c.Rows))]...)
}

func withValues(all []string, values ...string) []string {
	for _, v := range values {
		switch v = clip.Runes(v, 20, More); {
		case v == "", len(all) > maxValues, slices.Contains(all, v):
		case len(all) == maxValues:
			all = append(all, More)
		default:
			all = append(all, v)
			slices.Sort(all)
		}
	}
	return all
}

// Years returns the year, or the first and the last.
func (c *Contents) Years() string {
	switch c.FirstYear {
	case 0:
		return ""
	case c.LastYear:
		return strconv.Itoa(c.FirstYear)
	}
	return fmt.Sprintf("%d–%d", c.FirstYear, c.LastYear)
}
