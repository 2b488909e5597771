//go:build e2e && linux

package simulation

import (
	"fmt"
	"slices"
	"time"
)

// checkAllEvery is the number of events from one check of everything to the next.
const checkAllEvery = 10

// scope is what a check looks at.
type scope struct {
	all     bool
	records []*record // with their papers
	centres []*centre // with the content of all their records
	units   []*unit   // with what they see
}

func (s scope) hasRecord(r *record) bool { return s.all || slices.Contains(s.records, r) }

func (s scope) hasContent(r *record) bool {
	return s.hasRecord(r) || slices.Contains(s.centres, r.centre)
}

// hasLists reports whether anything has happened at a centre.
func (s scope) hasLists(c *centre) bool {
	return s.all || slices.Contains(s.centres, c) || anyAt(c, s.records) || anyAt(c, s.units)
}

func anyAt[T located](c *centre, all []T) bool {
	return slices.ContainsFunc(all, func(x T) bool { return x.place() == c })
}

func (w *world) touch(x located) {
	s := &w.touched
	switch x := x.(type) {
	case *record:
		s.records = append(s.records, x)
	case *appraisal:
		s.records = append(s.records, x.records...)
	case *transfer:
		s.records = append(s.records, x.records...)
	case *unit:
		s.units = append(s.units, x)
	default:
		s.centres = append(s.centres, x.place())
	}
}

// fingerprint changes with all that the model knows of a record, so that no event has to report what it has changed.
func (r record) fingerprint() string {
	r.checked = ""
	text := fmt.Sprint(r)
	for _, f := range r.files {
		text += fmt.Sprint(f.expired, f.opened, f.destroyed, f.corrections)
	}
	return text
}

// check compares the whole network with the model.
func (w *world) check() {
	w.touched.all = true
	w.checkTouched()
}

// checkTouched compares what the present event has touched, once the network is quiet. States, copies and alarms are always compared.
func (w *world) checkTouched() {
	if w.touched.all {
		w.disconnect()
	}
	w.awaitQuiet()
	w.eventually(w.checkStates)
	for _, r := range filter(w.records, func(r *record) bool { return r.checked != r.fingerprint() }) {
		w.touch(r)
	}

	for _, check := range []func(){w.checkLost, w.checkCopies, w.checkConfirmed, w.checkDeleted, w.checkRemains} {
		w.eventually(check)
	}
	w.hourly(w.checkCountedCopies) // a recovered centre counts a copy after its first audit

	// These read through the nodes, which repair what they miss, so they come after the disks.
	for _, check := range []func(){w.checkRestores, w.checkHoldings, w.checkRights, w.checkPapers, w.checkCatalogues} {
		w.eventually(check)
	}
	w.inTime(time.Minute, w.checkAnswers) // for the rate limit
	w.inTime(lagPeriod, w.checkAlarms)

	for _, r := range filter(w.records, func(r *record) bool { return r.centre.up() }) {
		r.checked = r.fingerprint()
	}
}
