package plan

import (
	"slices"
	"strings"

	"dengbei/registry/page"
)

// envelope stands among the holders for the share that two slips in a sealed envelope open.
const envelope = "密封信封"

var builtin = page.Builtin(localeFiles)

// Steps returns what people do in the browser after the loss of the centre. An unknown language gives the usual one.
func (p *Plan) Steps(lang string) []string {
	v, r := view{Catalogue: builtin(lang), P: p}, p.Recovery
	steps := []string{v.T("step.call")}
	if slices.Contains(p.Holders, envelope) {
		steps[0] += v.T("step.envelope")
	}
	if slices.ContainsFunc(r.Accounts, func(account string) bool { return strings.Contains(account, "@") }) {
		steps[0] += v.T("step.superior")
	}

	switch ca := v.CA(); {
	case r.FromSet:
		steps = append(steps, v.T("step.fetch_set"), v.T("browser.set")+v.T("step.ca"))
	case ca == nil:
		steps = append(steps, v.T("step.declare_anywhere"), v.T("browser.start")+v.T("step.ca"))
	default:
		steps = append(steps, v.T("step.declare", "name", ca.Name, "code", ca.Code), v.T("browser.start"))
	}
	if r.Forced && !r.FromSet {
		steps[1] += v.T("step.forced")
	}

	steps = append(steps, v.T("browser.present"))
	if r.Incomplete {
		steps = append(steps, v.T("step.incomplete"))
	}
	return append(steps, v.T("browser.after"))
}

// Holder names the holder of a share, with the account if that is known.
func (v view) Holder(i int) string {
	name, accounts := v.P.Holders[i], v.P.Recovery.Accounts
	switch {
	case name == envelope:
		return v.T("envelope")
	case i < len(accounts) && accounts[i] != "":
		return v.T("holder", "name", name, "account", accounts[i])
	}
	return name
}
