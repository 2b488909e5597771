//go:build e2e && linux

package simulation

import (
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/status/alarm"
)

func dateEvents() []event {
	return []event{{"leader-ahead", 3, (*world).leaderAhead}, {"holiday", 2, (*world).holiday}}
}

func (w *world) awaitDateQuestion(c *centre) {
	w.eventually(func() {
		asks := func(a raised) bool { return a.Kind == alarm.Clock && strings.Contains(a.Text, "confirm-date") }
		expect(slices.ContainsFunc(c.alarms(), asks), "a large step of the clock is questioned", "at %s", c.Code)
	})
}

// expectUnregistered gives an accepted record time to be registered, which it must not be.
func (r *record) expectUnregistered() {
	time.Sleep(time.Second)
	s := decode[submitted](r.unit.clerk.do("submit", r.submitted...)).Submissions[0].Submission
	expect(len(s.Numbers) == 0, "nothing is registered under a date in doubt", "%s: %v", r.submission, s.Numbers)
}

// destructions counts the records and items of an appraisal that its centre shows as destroyed.
func (a *appraisal) destructions() int {
	type verdict struct {
		DestroyedAt string `json:"destroyed_at"`
	}
	shown := decode[struct{ Records, Items []verdict }](a.place().registrar.do("disposal show", a.id))
	return len(filter(append(shown.Records, shown.Items...), func(v verdict) bool { return v.DestroyedAt != "" }))
}

// leaderAhead sets the clock of the only voter forward. Until it is corrected, units get receipts and records are blocked, but nothing is
// registered or destroyed.
func (w *world) leaderAhead() {
	need(w.whole() && len(w.voters()) == 1)
	c := w.voters()[0]

	// The server rightly refuses a credential that has run out by its clock.
	const farthest = 200 * day
	w.replaceCredentials(today().Add(farthest + day - identity.CredentialLifetime))

	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	w.awaitQuiet()
	w.touch(c)

	w.setClock(c, oneOf(w, 5*day, 40*day, farthest))
	w.awaitDateQuestion(c)
	await := w.handIn(r, dir)
	r.expectUnregistered()
	_, err := c.operator.try("network confirm-date", today().Format(time.DateOnly))
	expect(err != nil, "the true date confirms no wrong clock", "at %s", c.Code)

	for _, a := range filter(w.appraisals, func(a *appraisal) bool { return !a.done && a.place() == c && today().Sub(a.approved) < disposalWait }) {
		before := a.destructions()
		_, err := c.registrar.try("disposal release", a.id, "--witness", "甲", "--witness", "乙") // it may only say what it waits for
		expect(a.destructions() == before, "holds and the waiting period stop a destruction", "%s: %v", a.id, err)
	}
	if usable := filter(w.recordsOf(c), w.stable); len(usable) > 0 && w.oneIn(2) {
		oneOf(w, usable...).block()
	}

	w.setClock(c, 0)
	await()
	w.eventually(func() { c.expectNoCondition(alarm.Clock) })
}

// holiday moves the wall clocks alone, as when all machines were suspended. Centres confirm each other's date, and a lone one asks.
func (w *world) holiday() {
	const length = 9 * day

	need(w.whole())
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	w.awaitQuiet()
	w.noteSilentMoment()
	w.passed += length
	clock.step(length)
	w.disconnect()
	w.vouchWhereCutOff()

	if running := filter(w.centres, (*centre).up); len(running) == 1 {
		c := running[0]
		w.awaitDateQuestion(c)
		await := w.handIn(r, dir)
		r.expectUnregistered()
		c.registrar.do("network confirm-date", today().Format(time.DateOnly))
		await()
	} else {
		w.handIn(r, dir)()
	}
	w.awaitJobs()
	w.replaceExpired()
	w.hourly(w.checkAudits)
}
