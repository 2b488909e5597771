package console

import (
	"slices"

	"dengbei/node/console/internal/menu"
	"dengbei/node/identity"
)

// navigation returns the menu for the page with a title's key. waiting has the counts by path.
func (c *console) navigation(title string, waiting map[string]int) menu.Menu {
	pages := Pages()
	opens := func(path string) bool { return c.inMenu(path, pages) }
	return menu.Person{Opens: opens, May: c.may, Features: c.me.GetFeatures(), Waiting: waiting, Unit: c.is(identity.Registrant)}.Menu(title)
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
