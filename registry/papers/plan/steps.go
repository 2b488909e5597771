package plan

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"dengbei/registry/papers/page"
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
	if !r.FromSet {
		steps = append(steps, v.fetchTime()+v.T("step.meanwhile"), v.T("step.drive", "code", p.Centre))
	}
	if r.Incomplete {
		steps = append(steps, v.T("step.incomplete"))
	}
	return append(steps, v.T("browser.after"))
}

// fetchTime says how long the copies take over the line: at the rate of a drill, or else at two usual rates.
func (v view) fetchTime() string {
	const megabit = 1e6 / 8 // bytes

	var sizeBytes uint64
	for _, c := range v.P.Copies {
		sizeBytes += c.SizeBytes
	}
	at := func(bytesPerSecond float64) string { return v.duration(float64(sizeBytes) / bytesPerSecond) }

	switch line := v.P.Recovery.Line; {
	case sizeBytes == 0:
		return v.T("time.empty")
	case line == nil:
		return v.T("time.assumed", "size", v.Size(sizeBytes), "slow", at(10*megabit), "fast", at(100*megabit))
	default:
		rate := float64(line.BytesPerSecond)
		return v.T("time.measured", "size", v.Size(sizeBytes), "time", at(rate), "rate", fmt.Sprintf("%.1f", rate/megabit), "day", v.Day(line.Measured))
	}
}

// duration rounds seconds up, to a unit of which there are at least two.
func (v view) duration(seconds float64) string {
	const minute, hour, day = 60, 3600, 86400
	count := func(unit float64) int { return max(2, int(math.Ceil(seconds/unit))) }

	switch {
	case seconds < 2*hour:
		return v.T("time.minutes", "n", count(minute))
	case seconds < 2*day:
		return v.T("time.hours", "n", count(hour))
	default:
		return v.T("time.days", "n", count(day))
	}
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
