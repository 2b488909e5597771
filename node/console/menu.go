package console

import (
	"slices"
	"strings"

	"dengbei/node/identity"
)

// group is a part of the menu. The text of a page is "menu." and its path.
type group struct {
	Key   string
	Paths []string
}

// Has reports whether the page with a title's key is in the group.
func (g group) Has(title string) bool {
	return slices.Contains(g.Paths, strings.TrimPrefix(title, "menu."))
}

// groups has every page of the menu. The first group is always open, and also gets the role's own work.
func groups() []group {
	return []group{
		{"", []string{"due", "reviews", "alarms"}},
		{"group.registration", []string{"hand-in", "inspection", "decision", "submissions", "records", "series", "policy", "transfers", "conversions", "disposals"}},
		{"group.use", []string{"items", "uses", "restore", "verifications", "openings"}},
		{"group.supervision", []string{"unit", "units", "reports", "supervision", "assessments", "centres", "dossier", "statistics", "calendar"}},
		{"group.backup", []string{"copies", "agreements", "volumes", "media", "drills", "escrow", "recovery"}},
		{"group.network", []string{"network", "members", "addresses", "divisions", "keys"}},
		{"group.system", []string{"audit", "people", "recipients", "settings"}},
	}
}

// roleWork has the pages on which each role does its daily work. A page's description is "work." and its path.
func roleWork() map[identity.Role][]string {
	return map[identity.Role][]string{
		identity.Operator:   {"copies", "agreements", "members", "escrow", "people", "recipients"},
		identity.Security:   {"people", "escrow", "network"},
		identity.Auditor:    {"audit", "people", "settings"},
		identity.Registrar:  {"decision", "records", "items", "units", "reports", "disposals"},
		identity.Custodian:  {"inspection", "uses", "items", "copies", "drills", "media"},
		identity.Supervisor: {"statistics", "records", "units", "reports", "supervision", "copies"},
		identity.Verifier:   {"verifications"},
		identity.Registrant: {"hand-in", "submissions", "records", "items", "uses", "unit"},
	}
}

// allowed drops the pages that the person may not see.
func (c *console) allowed(paths []string) []string {
	pages := Pages()
	return slices.DeleteFunc(paths, func(path string) bool {
		return !c.hasDuty(path) &&
			!slices.ContainsFunc(pages, func(p Page) bool { return strings.TrimPrefix(p.Pattern, "GET /") == path && c.may(p.Method) })
	})
}

// maxWork keeps the open part of the menu short for a person with several roles. The other pages stay in their groups.
const maxWork = 9

// work returns the pages of the person's daily work: the first of each role, then the second of each, and so on.
func (c *console) work() (paths []string) {
	all, roles := roleWork(), c.rolesByWork()
	for i := range maxWork {
		for _, role := range roles {
			if pages := all[role]; i < len(pages) && !slices.Contains(paths, pages[i]) {
				paths = append(paths, pages[i])
			}
		}
	}
	paths = c.allowed(paths)
	return paths[:min(len(paths), maxWork)]
}

// rolesByWork returns the person's roles with those of administration last, since that work is rarer.
func (c *console) rolesByWork() []identity.Role {
	rest := slices.DeleteFunc(c.roles(), func(r identity.Role) bool { return !r.Administers() })
	return append(slices.DeleteFunc(c.roles(), identity.Role.Administers), rest...)
}

// menu has the pages that the person may see.
func (c *console) menu() (menu []group) {
	work := c.work()
	for i, g := range groups() {
		g.Paths = slices.DeleteFunc(c.allowed(g.Paths), func(path string) bool { return slices.Contains(work, path) })
		if i == 0 {
			g.Paths = append(g.Paths, work...)
		}
		if len(g.Paths) > 0 {
			menu = append(menu, g)
		}
	}
	return menu
}
