package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dengbei/node/console/internal/menu"
	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// searchScope names what the search box finds for the person.
func (c *console) searchScope() string {
	switch {
	case c.may("ItemSearch/List"):
		return "items"
	case c.may("Logbooks/List"):
		return "audit"
	}
	return "pages"
}

// search answers the search box. A number leads to its record, item or delivery, and other text to the list that the person may search.
func (c *console) search(v *visit) error {
	text := v.value("q")
	code := typed.Code(text)
	if isItem(code) && c.may("Items/Show") {
		return c.then(v, nil, "items", code)
	}
	if recordNumber.MatchString(code) && c.may("Records/Show") {
		return c.then(v, nil, "records", code)
	}
	if _, ok := intake.ReceiptPrefix(code); ok && c.may("Submissions/List") {
		r, err := c.Submissions.List(v.ctx, &nodepb.ListSubmissionsRequest{IdPrefix: code, Limit: 1})
		if err != nil {
			return err
		}
		if found := r.GetSubmissions(); len(found) > 0 { // else it may be a number in a document
			return c.then(v, nil, "submissions", found[0].GetId())
		}
	}
	if scope := c.searchScope(); scope != "pages" {
		v.sending()
		http.Redirect(v.w, v.r, c.path(scope)+"?"+url.Values{"text": {text}}.Encode(), http.StatusSeeOther)
		return nil
	}
	return c.show(v, "job", jobPage{Page: c.findPages(v, text)}, nil)
}

// findPages lists the pages of the menu whose name, or one of whose jobs, has a text.
func (c *console) findPages(v *visit, text string) *routine.Page {
	found := &routine.Section{Columns: []string{v.l.text("find.page"), v.l.text("find.jobs")}, Empty: v.l.text("find.none")}
	has := func(key string) bool { return strings.Contains(strings.ToLower(v.l.text(key)), strings.ToLower(text)) }
	pages := Pages()
	for _, s := range menu.Sections() {
		for _, t := range s.Tabs {
			var jobs []string
			for _, j := range routine.Jobs() {
				first, _, below := strings.Cut(j.Path, "/")
				if below && (first == t.Path || t == s.Tabs[0] && slices.Contains(s.Other, first)) && c.may(j.Method) && has("job."+j.Path) {
					jobs = append(jobs, v.l.text("job."+j.Path))
				}
			}
			if c.inMenu(t.Path, pages) && (len(jobs) > 0 || has("menu."+t.Path)) {
				found.Rows = append(found.Rows, []routine.Cell{
					{Text: v.l.text("menu." + t.Path), Href: t.Path}, {Text: strings.Join(jobs, v.l.text("list.separator"))},
				})
			}
		}
	}
	title := v.l.text("find.title")
	return &routine.Page{Menu: "find.title", Title: title, Lead: v.l.text("find.lead"), Sections: []*routine.Section{found}}
}

// isItem reports whether a text has the form of an item's ID.
func isItem(text string) bool {
	id, err := item.ParseID(text)
	return err == nil && recordNumber.MatchString(id.Record)
}
