package console

import (
	"slices"
	"strings"

	"dengbei/node/identity"
)

// section is an entry of the menu. Its pages are tabs. Its text is "section." and its name, that of a tab "menu." and its path.
type section struct {
	name  string
	tabs  []tab
	other []string // first parts of the paths of its pages that are no tab
}

// tab is one page of a section.
type tab struct {
	path   string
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

func sections() []section {
	page := func(path string) tab { return tab{path: path} }
	rare := func(path string) tab { return tab{path: path, shown: rarely} }
	optional := func(path, starts string) tab { return tab{path, whenUsed, starts} }
	return []section{
		{"due", []tab{page("due"), page("calendar")}, []string{"reviews", "alarms"}},
		{"items", []tab{page("items"), page("records"), optional("series", ""), page("disposals"), optional("conversions", "Conversions/Start")}, nil},
		{"submissions", []tab{page("hand-in"), page("submissions"), page("transfers"), page("policy")}, []string{"inspection", "decision"}},
		{"uses", []tab{page("uses"), optional("restore", ""), page("openings"), optional("verifications", "Verifications/Ask")}, []string{"reader"}},
		{"units", []tab{
			page("unit"), page("units"), page("reports"), page("statistics"), optional("supervision", "Registrants/Change"),
			optional("assessments", "Registrants/Change"), optional("centres", ""),
		}, []string{"matters", "browsers"}},
		{"copies", []tab{
			page("copies"), page("agreements"), optional("media", "Carriers/List"), page("drills"), page("escrow"),
			optional("volumes", "Volumes/Drain"), rare("recovery"), rare("dossier"),
		}, []string{"share"}},
		{"network", []tab{page("network"), rare("addresses"), rare("divisions"), rare("keys")}, []string{"members"}},
		{"people", []tab{page("people")}, nil},
		{"audit", []tab{page("audit")}, nil},
		{"settings", []tab{page("settings"), page("recipients")}, nil},
	}
}

// paths returns the first parts of the paths of all its pages.
func (s section) paths() []string {
	all := slices.Clone(s.other)
	for _, t := range s.tabs {
		all = append(all, t.path)
	}
	return all
}

// navigation is the menu as one person sees it on one page.
type navigation struct {
	Entries    []menuLink
	Tabs, More []menuLink // of the page's section; none if it has only one page
}

type menuLink struct {
	Path, Key, Icon string
	Waiting         int
	Current         bool
}

// navigation returns the menu for the page with a title's key. waiting has the counts by path.
func (c *console) navigation(title string, waiting map[string]int) (n navigation) {
	here, pages := strings.TrimPrefix(title, "menu."), Pages()
	n.Entries = []menuLink{{Key: "menu.overview", Icon: "overview", Current: here == "overview"}}
	for _, s := range sections() {
		tabs, more := c.tabsOf(s, pages, here, waiting)
		all := slices.Concat(tabs, more)
		if len(all) == 0 {
			continue
		}
		entry := menuLink{Path: all[0].Path, Key: "section." + s.name, Icon: s.name, Current: slices.Contains(s.paths(), here)}
		if len(all) == 1 {
			entry.Key = all[0].Key
		} else if c.is(identity.Registrant) && s.name == "items" { // a unit has no holdings of others
			entry.Key = "section.own_items"
		}
		if entry.Waiting = waiting["due"]; s.name != "due" { // that is the total
			entry.Waiting = 0
			for _, path := range s.paths() {
				entry.Waiting += waiting[path]
			}
		}
		if n.Entries = append(n.Entries, entry); entry.Current && len(all) > 1 {
			n.Tabs, n.More = tabs, more
		}
	}
	return n
}

// tabsOf returns the pages of a section that the person may open: those in the row of tabs, and those under "more".
func (c *console) tabsOf(s section, pages []Page, here string, waiting map[string]int) (tabs, more []menuLink) {
	for _, t := range s.tabs {
		if !c.inMenu(t.path, pages) {
			continue
		}
		link := menuLink{Path: t.path, Key: "menu." + t.path, Waiting: waiting[t.path], Current: t.path == here}
		switch {
		case t.shown == always, link.Current, link.Waiting > 0, slices.Contains(c.me.GetFeatures(), t.path):
			tabs = append(tabs, link)
		case t.shown == rarely, t.starts != "" && c.may(t.starts):
			more = append(more, link)
		}
	}
	return tabs, more
}

func (c *console) inMenu(path string, pages []Page) bool {
	if path == "people" { // others have only their own sessions there, behind their name in the header
		return c.may("Accounts/List")
	}
	return c.hasDuty(path) || slices.ContainsFunc(pages, func(p Page) bool { return p.Pattern == "GET /"+path && c.may(p.Method) })
}

// mainRole returns the role of the person's daily work: one of administration only if she has no other.
func (c *console) mainRole() identity.Role {
	roles := c.roles()
	return roles[max(0, slices.IndexFunc(roles, func(r identity.Role) bool { return !r.Administers() }))]
}
