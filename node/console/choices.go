package console

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
)

// unitChoices lists the units of this centre, and of the one that a filter names. The chosen one is always among them.
func (c *console) unitChoices(v *visit, chosen string) []routine.Choice {
	if v.units == nil { // a page is rendered twice
		v.units, _ = c.Accounts.Me(v.ctx, &nodepb.MeRequest{UnitsOf: []string{c.me.GetCode(), cmp.Or(v.value("area"), v.value("centre"))}})
	}
	var all []routine.Choice
	for _, u := range v.units.GetUnits() {
		all = append(all, routine.Choice{Value: u.GetId(), Text: cmp.Or(u.GetName(), path.Base(u.GetId()))})
	}
	if !strings.Contains(chosen, "/") {
		return all
	}
	return c.choosing(v, all, chosen)
}

// areaChoices lists the divisions below the person's, or with own all of its province.
func (c *console) areaChoices(v *visit, chosen string, own bool) (all []routine.Choice) {
	table, code := c.divisions(v), c.me.GetCode()
	for _, d := range table.All() {
		if d.InUse() && (own && d.Code[:2] == code[:2] || d.Code != code && table.Reads(code, d.Code)) {
			all = append(all, routine.Choice{Value: d.Code, Text: table.FullName(d.Code)})
		}
	}
	if !centreID.MatchString(chosen) {
		return all
	}
	return c.choosing(v, all, chosen)
}

func (c *console) choosing(v *visit, all []routine.Choice, chosen string) []routine.Choice {
	i := slices.IndexFunc(all, func(x routine.Choice) bool { return x.Value == chosen })
	if i < 0 {
		i, all = len(all), append(all, routine.Choice{Value: chosen, Text: c.name(v, chosen)})
	}
	all[i].Chosen = true
	return all
}
