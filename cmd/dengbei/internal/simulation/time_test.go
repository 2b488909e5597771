//go:build e2e && linux

package simulation

import (
	"slices"
	"time"

	"dengbei/node/status/alarm"
)

func timeEvents() []event {
	return []event{
		{"days", 4, (*world).days}, {"months", 6, (*world).months}, {"new-year", 2, (*world).newYear},
		{"wrong-clock", 2, (*world).wrongClock}, {"wrong-year", 1, (*world).wrongYear},
	}
}

// longestPass is less than the year in which a node renews its credentials, without the two months in which it warns of their end.
const longestPass = 300 * day

// pass moves the clock, and waits for the jobs that are then due.
func (w *world) pass(d time.Duration) {
	for ; d > 0; d -= longestPass {
		part := min(d, longestPass)
		for _, c := range filter(w.centres, func(c *centre) bool { return c.silent && w.passed+part-c.silentAt > longestPass }) {
			w.resume(c)
			w.awaitJobs() // it renews its credentials
			w.touched.all = true
		}
		w.awaitQuiet()
		w.noteSilentMoment()
		w.passed += part
		clock.pass(part)
		w.disconnect()
		w.vouchWhereCutOff()
		w.awaitJobs()
	}
	w.replaceExpired()
}

// noteSilentMoment precedes a move of the clock, after which the leader takes all others for silent until their next heartbeat.
// A holder that no longer fetches, and that turns to an order in that moment, must not rely on their copies, and says so.
func (w *world) noteSilentMoment() {
	for _, c := range filter(w.centres, (*centre).up) {
		c.causes = append(c.causes, "no other centre has a whole copy of the records that stay")
	}
}

// awaitJobs returns when the hourly jobs of all nodes have seen the present time.
func (w *world) awaitJobs() {
	since := today().Add(-time.Minute).UnixMilli()
	time.Sleep(300 * time.Millisecond)
	for _, c := range filter(w.centres, (*centre).up) {
		w.hourly(func() { // a job that ran during the move waits for another period
			for _, j := range c.status().GetJobs() {
				if slices.Contains([]string{"scrub", "drill", "reclaim-space"}, j.GetName()) {
					expect(max(j.GetLastSuccessMillis(), j.GetLastErrorMillis()) >= since, "jobs run when they are due", "%s at %s", j.GetName(), c.Code)
				}
			}
		})
	}
	w.awaitQuiet()
}

func (w *world) days() {
	w.pass(time.Duration(4+w.random.IntN(37)) * day)
	w.hourly(w.checkAudits)
}

func (w *world) months() {
	w.pass(time.Duration(120+w.random.IntN(181)) * day)
	w.hourly(w.checkScrubs)
	w.hourly(w.checkAudits)
}

func recent(at string) bool {
	t, err := time.Parse(time.RFC3339, at)
	return err == nil && today().Sub(t).Abs() < day
}

// checkScrubs wants the repositories scrubbed, now that their periods have passed.
func (w *world) checkScrubs() {
	for _, c := range filter(w.centres, (*centre).hasUnits) {
		for _, r := range decode[struct {
			Repositories []struct {
				ID     string
				ReadAt string `json:"read_at"`
			}
		}](c.operator.do("backup list")).Repositories {
			expect(r.ReadAt == "" || recent(r.ReadAt), "scrubs go on", "%+v", r) // the first period begins when the scrub first sees it
		}
	}
}

// checkAudits wants the copies at all running holders audited. A move of the clock skips the daily audits, so a fault before the next
// one would look like weeks without proof.
func (w *world) checkAudits() {
	for _, c := range filter(w.centres, (*centre).hasUnits) {
		for _, h := range decode[struct {
			Holders []struct {
				Repository, Centre string
				ProvenAt           string `json:"proven_at"`
			}
		}](c.operator.do("backup holders")).Holders {
			expect(!w.centre(h.Centre).up() || recent(h.ProvenAt), "audits go on", "%+v", h)
		}
	}
}

// newYear registers a record around midnight in Beijing, when it is still the old year in UTC.
func (w *world) newYear() {
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	midnight := time.Date(today().Year()+1, time.January, 1, 0, 0, 0, 0, beijing)
	w.pass((time.Until(midnight) - time.Hour).Truncate(day))
	clock.step(max(0, time.Until(midnight)-time.Duration(w.random.IntN(600))*time.Millisecond))
	w.vouchWhereCutOff()
	w.handIn(r, dir)()
}

// setClock sets one node's clock wrong, or right again. Its sessions end.
func (w *world) setClock(c *centre, by time.Duration) {
	clock.wrong[1+slices.Index(w.centres, c)].Store(int64(by))
	c.endSessions()
	w.disconnect()
	c.tolerated = append(c.tolerated, alarm.Clock, alarm.Diverged) // a voter rejects entries that are ahead of its clock
	for _, other := range w.centres {                              // of two clocks that differ, either may be the wrong one
		other.tolerated = append(other.tolerated, alarm.Clock)
	}
}

// wrongClock gives one node the wrong time zone while a record is registered.
func (w *world) wrongClock() {
	need(w.whole() && len(w.voters()) > 1) // of two clocks, either may be the wrong one
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))

	// A voter rejects entries that are ahead of its clock, so its own record would wait.
	c := pick(w, w.centres, func(c *centre) bool { return w.canSpare(c) && (c != r.centre || !c.votes()) })
	w.setClock(c, oneOf(w, -8*time.Hour, 8*time.Hour))
	w.handIn(r, dir)()
	w.awaitAlarm(c, alarm.Clock)
	w.setClock(c, 0)
}

// wrongYear lets one node's jobs run on a date that is years ahead. Nothing of that may last once the clock is corrected.
func (w *world) wrongYear() {
	need(w.whole())
	c := pick(w, w.centres, w.canSpare)
	w.setClock(c, oneOf(w, year, 5*year/2, 10*year))
	time.Sleep(2 * time.Second)
	w.setClock(c, 0)
	for _, other := range w.centres { // they have refused each other's credentials
		other.tolerated = append(other.tolerated, alarm.Strangers)
	}
	if w.oneIn(2) {
		w.restart(c)
	}
}
