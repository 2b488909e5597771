package certificate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/item"
)

// ContentsRows returns the facts by which an archivist knows a batch, as far as its items state them.
func (t *Texts) ContentsRows(c *item.Contents) []Row {
	return withValue([]Row{
		{Name: t.Text("contents.fonds"), Value: t.List(c.Fonds)},
		{Name: t.Text("contents.years"), Value: c.Years()},
		{Name: t.Text("item.retention"), Value: t.Terms(c.Retention)},
		{Name: t.Text("contents.items"), Value: strconv.Itoa(c.Items)},
	})
}

func withValue(rows []Row) []Row {
	return slices.DeleteFunc(rows, func(r Row) bool { return r.Value == "" })
}

// List puts values on one line.
func (t *Texts) List(values []string) string {
	return Printable(strings.Join(values, t.Text("contents.comma")))
}

// Terms words the retention terms of items.
func (t *Texts) Terms(terms []string) string {
	words := make([]string, len(terms))
	for i, term := range terms {
		words[i] = retentionText(t, term)
	}
	return t.List(words)
}

// RowTitle returns the title of a listed item, or says that it is withheld.
func (t *Texts) RowTitle(row item.Row) string {
	return Printable(cmp.Or(row.Title, t.Text("contents.withheld")))
}

func (t *Texts) itemList(c *item.Contents) Section {
	s := Section{Title: t.Text("contents.list")}
	for i, row := range c.Rows {
		s.Rows = append(s.Rows, Row{Name: fmt.Sprintf("%d. %s", i+1, Printable(row.Code)), Value: t.RowTitle(row)})
	}
	if more := c.Items - len(c.Rows); more > 0 {
		s.Notes = []string{t.Text("contents.more", "n", strconv.Itoa(more))}
	}
	return s
}
