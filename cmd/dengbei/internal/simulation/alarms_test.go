//go:build e2e && linux

package simulation

import (
	"slices"
	"strings"
	"time"

	"dengbei/node/status/alarm"
)

// lagPeriod is a little more than the time between two counts of what holders lack.
const lagPeriod = 6 * time.Minute

type raised struct {
	ID, Text string
	Kind     alarm.Kind
	Times    int // of an incident; 0 for a condition
}

func (c *centre) alarms() []raised {
	all := decode[struct{ Alarms []raised }](c.operator.do("alarm list")).Alarms
	for i, a := range all {
		if a.Kind == alarm.MassDamage { // the model does not count the files that a disk lacks
			all[i].Kind = alarm.Healed
		}
	}
	return all
}

func (w *world) awaitAlarm(c *centre, kind alarm.Kind) {
	w.eventually(func() { c.expectAlarm(c.alarms(), kind) })
}

func (c *centre) expectAlarm(all []raised, kind alarm.Kind) {
	expect(slices.ContainsFunc(all, func(a raised) bool { return a.Kind == kind }), "a cause raises its alarm", "%s at %s", kind, c.Code)
}

func (c *centre) expectNoCondition(kind alarm.Kind) {
	for _, a := range c.alarms() {
		expect(a.Kind != kind || a.Times > 0, "an alarm ends with its cause", "%s at %s: %s", kind, c.Code, a.Text)
	}
}

// causes returns the conditions that a centre must report, and those that the model cannot decide.
func (w *world) causes(c *centre) (certain, possible []alarm.Kind) {
	if c.draining {
		certain = append(certain, alarm.Draining)
	}
	for _, r := range filter(w.records, func(r *record) bool { return r.centre == c && r.failed && r.usable() }) {
		if !slices.ContainsFunc(w.laterVersions(r), func(later *record) bool { return !later.failed && later.usable() }) {
			certain = append(certain, alarm.Version)
		}
	}

	if slices.ContainsFunc(w.recordsOf(c), (*record).awaited) {
		certain = append(certain, alarm.Lost)
	}
	if slices.ContainsFunc(w.recordsOf(c), func(r *record) bool { return r.lost }) {
		possible = append(possible, alarm.Inspection) // when its yearly one is due
	}

	// The alarm follows a lower centre's fault, and its end, by up to two minutes, for which no step waits.
	if strings.HasSuffix(c.Code, "00") {
		possible = append(possible, alarm.LowerCentre)
	}

	meetsClass := func(counts func(*centre) bool) bool {
		holders := filter(c.holders(), counts)
		return len(holders) >= wantedHolders && slices.ContainsFunc(holders, (*centre).isRemote)
	}
	switch {
	case !w.hasRecords(c):
	case !meetsClass(func(h *centre) bool { return !slices.Contains(h.lacks, c) }):
		certain = append(certain, alarm.Shortfall)
	case !meetsClass(func(h *centre) bool { return !h.draining }): // if the centre has begun another repository since
		possible = append(possible, alarm.Shortfall)
	}
	return certain, possible
}

// checkAlarms wants an alarm for each cause and a cause for each alarm. It acknowledges the incidents.
func (w *world) checkAlarms() {
	for _, c := range filter(w.centres, (*centre).up) {
		certain, possible := w.causes(c)
		all := c.alarms()
		for _, kind := range slices.Concat(certain, c.incidents) {
			c.expectAlarm(all, kind)
		}
		for _, a := range all {
			// A move of the clock skips the daily audits, so one broken connection looks like months without proof. See checkAudits.
			skipped := a.Kind == alarm.Holder && strings.Contains(a.Text, "has not proved for a long time")
			// Under the guard, a holder is told of orders that wait, which the owner's jobs give by themselves.
			guarded := a.Kind == alarm.Deletion && w.layout.guard && len(w.ownersEverAt(c)) > 0 && strings.Contains(a.Text, "unusual amount")
			caused := a.Times > 0 && slices.ContainsFunc(c.causes, func(cause string) bool { return strings.Contains(a.Text, cause) })
			// A new key of the log, as after a retirement, waits for every voter.
			awaited := a.Kind == alarm.Keys && slices.ContainsFunc(w.voters(), func(v *centre) bool { return v.silent && strings.Contains(a.Text, "until "+v.lastID) })
			// A lost file may bring destroyed content back, and the late order waits for the holders and the guardian.
			returned := a.Kind == alarm.Undeleted && c.hasLostFiles && strings.Contains(a.Text, "is back in repository")
			expect(skipped || guarded || returned || caused || awaited || w.reportsGap(a) || c.metHarm(a) || c.metLostFile(a) || slices.Contains(slices.Concat(certain, possible, c.incidents, c.tolerated), a.Kind), "an alarm has its cause", "%s at %s: %s", a.Kind, c.Code, a.Text)
		}
		for _, a := range filter(all, func(a raised) bool { return a.Times > 0 }) {
			c.acknowledge(a)
		}
		c.incidents, c.tolerated, c.causes, c.lostLines = nil, nil, nil, ""
	}
}

// metHarm reports whether a deletion has found the damaged file before the scrub did.
func (c *centre) metHarm(a raised) bool {
	return a.Kind == alarm.Undeleted && c.harmed != "" && strings.Contains(a.Text, c.harmed)
}

// metLostFile reports whether a job has missed a file that the recovery reports as lost, before that loss was registered.
func (c *centre) metLostFile(a raised) bool {
	named := func(line string) bool {
		repository, file, _ := strings.Cut(line, " ")
		return strings.Contains(a.Text, "repository="+repository+" file="+file+" ")
	}
	return a.Kind == alarm.Damaged && a.Times > 0 && slices.ContainsFunc(strings.Split(c.lostLines, "\n"), named)
}

// reportsGap reports whether a new holder of a released member's audit log says that it lacks the entries of the lost time.
func (w *world) reportsGap(a raised) bool {
	named := func(id string) bool { return strings.Contains(a.Text, "logbook of "+id+" ") }
	return a.Kind == alarm.Logbook && strings.Contains(a.Text, "were lost in a rollback") && slices.ContainsFunc(w.released, named)
}

// acknowledge ends an incident. One about security takes the auditor, or both officers of a small archive.
func (c *centre) acknowledge(a raised) {
	officers := []*person{c.operator}
	if a.Kind.Subject() == alarm.Security {
		officers = []*person{c.auditor}
		if c.small {
			officers = append(officers, c.registrar)
		}
	}

	for _, p := range officers {
		p.do("alarm acknowledge", a.ID)
	}
}
