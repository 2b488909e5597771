package page

import (
	"html/template"
	"slices"
	"strings"
	"time"
)

// Search is one search of a centre's data directory for what an order has deleted.
type Search struct {
	Centre      string
	At          time.Time
	Places      []Finding // by their paths in the data directory
	Submissions []Finding // by their receipt numbers
}

// Finding is what came of the search in one place.
type Finding struct{ Name, Outcome string }

// Searches are those of one order, oldest first. A later one by the same server has only what has changed.
type Searches []Search

// HTML returns a table for each search.
func (all Searches) HTML(lang string) template.HTML {
	t := laterTexts(lang)
	var b strings.Builder
	for i, s := range all {
		heading := "search.first"
		if i > 0 && s.Centre == all[i-1].Centre {
			heading = "search.again"
		}
		b.WriteString(`<table class="search"><colgroup><col style="width: 12.5rem"><col></colgroup><thead><tr><th colspan="2">`)
		b.WriteString(template.HTMLEscapeString(t.T(heading, "centre", s.Centre, "time", t.At(s.At))) + "</th></tr></thead>\n")

		writeRows(&b, t, "search.place.", s.Places, func(path string) string { return t.T("place." + path) })
		writeRows(&b, t, "search.submission.", s.Submissions, func(number string) string { return number })
		b.WriteString("</table>\n")
	}
	return template.HTML(b.String())
}

// writeRows writes a row for each outcome, the gravest first. Several stores have one name.
func writeRows(b *strings.Builder, t *Catalogue, prefix string, findings []Finding, nameOf func(string) string) {
	for _, outcome := range []string{"former", "found", "unsearched", "registered", "freed", "clear", "erased", "stays"} {
		var names []string
		for _, f := range findings {
			name := f.Name // the ID of a former server
			if outcome != "former" {
				name = nameOf(f.Name)
			}
			if f.Outcome == outcome && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
		if len(names) == 0 {
			continue
		}

		list := strings.Join(names, t.T("search.separator"))
		b.WriteString(`<tr data-outcome="` + outcome + `"><th>` + template.HTMLEscapeString(t.T(prefix+outcome)) + "</th>")
		b.WriteString("<td>" + template.HTMLEscapeString(list) + "</td></tr>\n")
	}
}
