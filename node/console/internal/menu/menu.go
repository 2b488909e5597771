// Package menu arranges the console's pages by job: a section for each, with its pages as tabs.
package menu

import (
	"slices"
	"strings"
)

// Section is an entry of the menu. Its pages are tabs. Its text is "section." and its name, that of a tab "menu." and its path.
type Section struct {
	Name  string
	Tabs  []Tab
	Other []string // first parts of the paths of its pages that are no tab
}

// Tab is one page of a section.
type Tab struct {
	Path   string
	shown  shown
	starts string // for whenUsed: who may call this method sets the feature up on the page, and finds it under "more" until then
}

// shown says when a tab stands in the row of tabs.
type shown int

const (
	always   shown = iota
	whenUsed       // once MeReply.features names its path
	rarely         // never: it is under "more"
)

// Sections returns all, in the order of the menu.
func Sections() []Section {
	page := func(path string) Tab { return Tab{Path: path} }
	rare := func(path string) Tab { return Tab{Path: path, shown: rarely} }
	optional := func(path, starts string) Tab { return Tab{path, whenUsed, starts} }
	return []Section{
		{"due", []Tab{page("due"), page("calendar")}, []string{"reviews", "alarms"}},
		{"items", []Tab{
			page("items"), page("records"), optional("series", ""), page("disposals"), optional("conversions", "Conversions/Start"), page("full-text"),
		}, nil},
		{"submissions", []Tab{page("hand-in"), page("submissions"), page("transfers"), page("imports"), page("policy")},
			[]string{"inspection", "decision"}},
		{"uses", []Tab{page("uses"), optional("restore", ""), page("openings"), optional("verifications", "Verifications/Ask")}, []string{"reader"}},
		{"units", []Tab{
			page("unit"), page("units"), page("reports"), page("statistics"), optional("supervision", "Registrants/Change"),
			optional("assessments", "Registrants/Change"),
		}, []string{"matters", "browsers"}},
		{"copies", []Tab{
			page("copies"), page("agreements"), optional("media", "Carriers/List"), page("drills"), page("escrow"),
			optional("volumes", "Volumes/Drain"), rare("recovery"), rare("dossier"),
		}, []string{"share"}},
		{"network", []Tab{page("network"), rare("addresses"), rare("divisions"), rare("keys")}, []string{"members"}},
		{"people", []Tab{page("people")}, []string{"accounts"}},
		{"audit", []Tab{page("audit")}, nil},
		{"settings", []Tab{page("settings"), page("recipients")}, nil},
	}
}

// Paths returns the first parts of the paths of all its pages.
func (s Section) Paths() []string {
	all := slices.Clone(s.Other)
	for _, t := range s.Tabs {
		all = append(all, t.Path)
	}
	return all
}

// Menu is what one person sees of it on one page.
type Menu struct {
	Entries    []Link
	Tabs, More []Link // of the page's section; none if it has only one page
}

// Link is an entry or a tab.
type Link struct {
	Path, Key, Icon string
	Waiting         int
	Current         bool
}

// Person is what the menu depends on.
type Person struct {
	Opens    func(path string) bool
	May      func(method string) bool
	Features []string       // as in MeReply
	Waiting  map[string]int // by path; "due" has the total
	Unit     bool
}

// Menu returns the person's menu on the page with a title's key.
func (p Person) Menu(title string) (n Menu) {
	here := strings.TrimPrefix(title, "menu.")
	n.Entries = []Link{{Key: "menu.overview", Icon: "overview", Current: here == "overview"}}
	for _, s := range Sections() {
		tabs, more := p.tabsOf(s, here)
		all := slices.Concat(tabs, more)
		if len(all) == 0 {
			continue
		}
		entry := Link{Path: all[0].Path, Key: "section." + s.Name, Icon: s.Name, Current: slices.Contains(s.Paths(), here)}
		if len(all) == 1 {
			entry.Key = all[0].Key
		} else if p.Unit && s.Name == "items" { // a unit has no holdings of others
			entry.Key = "section.own_items"
		}
		if entry.Waiting = p.Waiting["due"]; s.Name != "due" { // that is the total
			entry.Waiting = 0
			for _, path := range s.Paths() {
				entry.Waiting += p.Waiting[path]
			}
		}
		if n.Entries = append(n.Entries, entry); entry.Current && len(all) > 1 {
			n.Tabs, n.More = tabs, more
		}
	}
	return n
}

// tabsOf returns the pages of a section that the person may open: those in the row of tabs, and those under "more".
func (p Person) tabsOf(s Section, here string) (tabs, more []Link) {
	for _, t := range s.Tabs {
		if !p.Opens(t.Path) {
			continue
		}
		link := Link{Path: t.Path, Key: "menu." + t.Path, Waiting: p.Waiting[t.Path], Current: t.Path == here}
		switch {
		case t.shown == always, link.Current, link.Waiting > 0, slices.Contains(p.Features, t.Path):
			tabs = append(tabs, link)
		case t.shown == rarely, t.starts != "" && p.May(t.starts):
			more = append(more, link)
		}
	}
	return tabs, more
}
