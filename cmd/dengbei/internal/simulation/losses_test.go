//go:build e2e && linux

package simulation

import (
	"errors"
	"os"
	"slices"
	"strings"
	"time"
)

func lossEvents() []event {
	return []event{
		{"lose-centre", 3, (*world).loseCentre}, {"lose-ca", 1, func(w *world) { w.lose(w.ca) }},
		{"lose-two", 2, (*world).loseTwo}, {"lose-voters", 1, (*world).loseVoters},
		{"lose-uncopied", 3, (*world).loseUncopied}, {"lose-in-purge", 2, (*world).loseInPurge},
		{"lose-in-import", 2, (*world).loseInImport}, {"lose-in-recovery", 1, (*world).loseInRecovery},
	}
}

func (w *world) loseCentre() { w.lose(oneOf(w, append(w.running(), w.owners()...)...)) }

// loseTwo loses a centre with units together with any other, so that a single copy of its records may be left.
func (w *world) loseTwo() {
	owner := pick(w, w.centres, (*centre).hasUnits)
	other := pick(w, w.centres, func(c *centre) bool { return c != owner })
	w.lose(oneOf(w, []*centre{owner, other}, []*centre{other, owner})...)
}

// loseVoters loses all voters but one.
func (w *world) loseVoters() {
	need(len(w.voters()) > 1)
	survivor := pick(w, w.centres, (*centre).votes)
	w.lose(filter(w.voters(), func(c *centre) bool { return c != survivor })...)
}

// lose destroys some centres at once, when all their records have copies.
func (w *world) lose(lost ...*centre) {
	need(w.whole())
	if len(w.running()) == 1 {
		w.loseOnlyCentre()
		return
	}
	for _, c := range filter(lost, (*centre).hasUnits) {
		sure := min(wantedHolders, len(c.partners)) // so many of its partners have each record
		need(len(filter(c.partners, func(h *centre) bool { return slices.Contains(lost, h) })) < sure)
	}

	w.settle()
	w.loseNow(recoveryPlan{}, lost...)
}

// settle lets a day pass, in which all backups are copied and the centres register their profiles.
func (w *world) settle() {
	w.pass(day)
	w.eventually(w.checkStates)
	w.eventually(w.checkCopies)
}

// loseUncopied loses a centre just after a registration, at times with its links paused. What it had called safe must come back.
func (w *world) loseUncopied() {
	need(w.whole())
	r, dir := w.newRecord(pick(w, w.units, func(u *unit) bool { return u.active() && len(u.centre.partners) > 0 }))
	c := r.centre
	w.settle()

	paused := filter(c.partners, func(*centre) bool { return !w.oneIn(5) })
	for _, holder := range paused {
		holder.operator.do("backup pause", c.Code)
	}
	w.handIn(r, dir)()

	plan := recoveryPlan{paused: paused}
	if !w.isCalledSafe(r) {
		plan.mayLose = []*record{r}
	}
	w.loseNow(plan, c)
}

// isCalledSafe reports whether a page says that a record would survive its centre.
func (w *world) isCalledSafe(r *record) bool {
	safety := r.centre.safety()
	elsewhere := slices.ContainsFunc(w.countedAt(r.show(), safety), func(c *centre) bool { return c != r.centre })
	return elsewhere || slices.Contains([]string{"ready", "unwatched", "at_risk"}, safety.GetRecoverability().GetState())
}

// loseInPurge loses the owner or a holder in the first moments of a purge.
func (w *world) loseInPurge() {
	need(w.whole())
	r := pick(w, w.records, func(r *record) bool { return w.canPurge(r) && len(r.centre.partners) > 0 })
	c := oneOf(w, r.centre, r.centre, oneOf(w, r.centre.partners...))
	w.settle()

	w.approvePurge(r)
	w.loseNow(recoveryPlan{delay: w.upTo(time.Second)}, c)
	w.awaitOrder(r)
}

// loseInImport loses a centre while its import runs. Running it again must leave every item registered once, and none lost.
func (w *world) loseInImport() {
	need(w.whole())
	c := pick(w, w.owners(), func(c *centre) bool { return len(c.partners) > 0 })
	w.settle()

	earlier, policy := len(w.records), w.policy
	w.addRows(c)
	s := w.addRows(c)
	w.startImport(s)
	w.loseNow(recoveryPlan{delay: w.upTo(time.Second), importing: true}, c)

	w.startImport(s)
	w.finishImport(s)
	for _, r := range w.records[earlier:] {
		if w.policy != policy { // it may have been certified under either, or under one between them
			r.policy = ""
		}
	}
}

// loseInRecovery loses a centre, and then its new machine while that fetches the records.
func (w *world) loseInRecovery() {
	need(w.whole())
	c := pick(w, w.records, func(r *record) bool { return len(r.centre.partners) > 0 }).centre
	w.settle()

	w.loseNow(recoveryPlan{interrupted: true}, c)
	w.loseNow(recoveryPlan{}, c)
}

func (w *world) upTo(longest time.Duration) time.Duration {
	return time.Duration(w.random.Int64N(int64(longest)))
}

// destroyMachines kills nodes, and deletes their data directories and volumes.
func (w *world) destroyMachines(lost ...*centre) {
	for _, c := range lost {
		w.retired = append(w.retired, c.status().GetServerId())
	}
	for _, c := range lost {
		must(errors.Join(c.End(), os.RemoveAll(c.Config.DataDir), os.RemoveAll(w.volumesOf(c))))
		before, _, _ := strings.Cut(readFile(c.File), "volumes:")
		writeFile(c.File, before)
		c.volumes, c.incidents = nil, nil
	}
	w.touched.all = true
	w.disconnect()
}

// awaited reports whether a record is lost and still in the inbox.
func (r *record) awaited() bool { return r.lost && !r.givenUp }

func (c *centre) lostNumbers() (all []string) {
	for _, r := range decode[struct{ Records []struct{ Number string } }](c.registrar.do("backup lost")).Records {
		all = append(all, r.Number)
	}
	return all
}

// checkLost wants exactly the lost records listed as lost, and without a copy.
func (w *world) checkLost() {
	for _, c := range filter(w.owners(), w.touched.hasLists) {
		listed := c.lostNumbers()
		for _, r := range w.recordsOf(c) {
			named := slices.Contains(listed, r.number)
			expect(r.lost || !named, "a loss harms only the records that needed the file", "%s is called lost", r.number)
			if r.lost {
				shown := r.show()
				expect(named && shown.Lost && len(shown.Copies) == 0, "a lost record says so", "%s: listed %t, %+v", r.number, named, shown)
			}
		}
	}
}
