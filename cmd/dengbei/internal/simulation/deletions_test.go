//go:build e2e && linux

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

func deletionEvents() []event {
	return []event{
		{"hold", 2, (*world).hold}, {"lift", 4, (*world).lift}, {"appraise", 4, (*world).appraise}, {"destroy", 7, (*world).destroy},
		{"block", 1, (*world).block}, {"unblock", 4, (*world).unblock}, {"purge", 3, (*world).purge},
	}
}

// The defaults of disposal_wait and keep_converted.
const (
	disposalWait  = 30 * day
	keepConverted = (3*365 + 1) * day
)

// stable reports whether no job is about to delete the record.
func (w *world) stable(r *record) bool { return r.usable() && !w.mayExpire(r) }

func (w *world) hold() {
	r := pick(w, w.records, func(r *record) bool { return w.stable(r) && !r.held })
	r.centre.registrar.do("disposal hold", r.number, "--reason", "涉诉")
	r.held = true
}

func (w *world) lift() { pick(w, w.records, func(r *record) bool { return r.held && r.kept() }).lift() }

func (r *record) lift() {
	r.centre.registrar.do("disposal lift", r.number, "--reason", "已结案")
	r.centre.deputy.do("disposal lift", r.number, "--reason", "已结案")
	r.held = false
}

// appraise decides to destroy some of the records and items that are due.
func (w *world) appraise() {
	c, list := pick(w, w.records, (*record).usable).centre, w.path("due")+".csv"
	c.registrar.do("disposal due", "-o", list)
	rows := slices.Collect(strings.Lines(readFile(list)))
	a, verdicts := &appraisal{}, rows[0]
	for _, row := range rows[1:] {
		id, rest, _ := strings.Cut(row, ",")
		for _, f := range w.filesOf(id) {
			expect(f.expired, "nothing permanent is due", "%s", row)
		}
		if r := w.record(id); r.usable() && !r.onHold() && !r.leftOut && today().Sub(r.converted) > keepConverted && len(a.records) < 3 && (len(a.records) == 0 || w.oneIn(2)) {
			verdicts += id + ",销毁" + rest
			a.records, r.appraised = append(a.records, r), true
		}
	}
	need(len(a.records) > 0)
	writeFile(list, verdicts)
	a.id = idOf(c.registrar.do("disposal appraise", list, "--archive", "甲/档案馆", "--unit", "乙/某局", "--opinion", "期满"))
	a.approved = today()
	c.deputy.do("disposal approve", a.id)
	w.appraisals = append(w.appraisals, a)
	w.keepPaper("disposal print --which report", a.id, a.records...)
}

func (w *world) destroy() {
	w.release(pick(w, w.appraisals, func(a *appraisal) bool { return !a.done && w.canDelete(a.place()) }))
}

// release orders a destruction. It must finish unless the model knows what it waits for.
func (w *world) release(a *appraisal) {
	type verdict struct {
		Number      string
		DestroyedAt string `json:"destroyed_at"`
	}
	registrar, waited := a.records[0].centre.registrar, today().Sub(a.approved)
	waits := waited < disposalWait+time.Hour || slices.ContainsFunc(a.records, func(r *record) bool { return r.kept() && (r.onHold() || r.blocked) })
	w.giveUpAll(a.place())
	for _, r := range filter(a.records, w.stable) {
		w.expectFound(r)
	}

	w.eventually(func() {
		w.agreeToRequests()
		_, err := registrar.try("disposal release", a.id, "--witness", "甲", "--witness", "乙")
		shown := decode[struct {
			State          string
			Records, Items []verdict
		}](registrar.do("disposal show", a.id))
		for _, v := range filter(append(shown.Records, shown.Items...), func(v verdict) bool { return v.DestroyedAt != "" }) {
			r := w.record(v.Number)
			for _, f := range w.filesOf(v.Number) {
				expect(f.destroyed || r.purged || !r.onHold() && today().Sub(a.approved) >= disposalWait, "holds and the waiting period stop a destruction", "%s", v.Number)
				f.destroyed = true
			}
			r.destroyed = r.destroyed || v.Number == r.number
		}
		a.done = shown.State == "done"
		expect(a.done || waits, "a destruction finishes", "%s is %+v: %v", a.id, shown, err)

		if guardian := w.guardianOf(a.place()); guardian != nil && guardian.up() {
			expect(len(guardian.guards().Requests) == 0, "what no hold stops is destroyed once the guardian agrees", "%s: %v", a.id, err)
		}
	})
	w.awaitEarlierOrders()
}

// isReference reports whether later versions are judged by the size of r, which a purge would erase.
func (w *world) isReference(r *record) bool {
	return r.version && !r.failed && slices.ContainsFunc(w.laterVersions(r), func(later *record) bool { return later.failed })
}

func (w *world) block() {
	pick(w, w.records, func(r *record) bool { return w.stable(r) || r.lost && !r.blocked }).block()
}

func (r *record) block() {
	r.centre.registrar.do("record purge", r.number, "--reason", "保密局通知")
	r.blocked, r.blockedOn, r.cleared = true, r.centre.enrolled, false
	for _, c := range r.conversions {
		c.cleared = false
	}
	r.clearConversions()
}

// clearConversions ends the blocks that a unit's conversions have got with their original's block or its approval.
func (r *record) clearConversions() {
	for _, c := range r.conversions {
		if !c.blocked && !c.cleared {
			c.unblock()
			c.cleared = true
		}
	}
}

func (w *world) unblock() {
	pick(w, w.records, func(r *record) bool { return r.blocked && !r.purged }).unblock()
}

func (r *record) unblock() {
	r.centre.deputy.do("record unblock", r.number, "--reason", "不涉密")
	r.blocked = false
}

// purge erases a record, which may have been destroyed before: its title is still there.
func (w *world) purge() {
	r := pick(w, w.records, w.canPurge)
	w.approvePurge(r)
	w.awaitOrder(r)
}

func (w *world) canPurge(r *record) bool {
	return !r.purged && !r.held && !r.lost && !w.isReference(r) && w.canDelete(r.centre)
}

func (w *world) approvePurge(r *record) {
	w.giveUpAll(r.centre)
	if !w.mayExpire(r) {
		w.expectFound(r)
	}

	// The accounts have no full names, so a deputy whom the blocking machine did not know may be the registrar herself.
	if c := r.centre; r.blocked && c.hasDeputy() && !slices.Contains(c.deputyKnownOn, r.blockedOn) {
		_, err := c.deputy.try("record approve-purge", r.number)
		expect(strings.Contains(fmt.Sprint(err), "on an earlier server"), "nobody takes both steps of a purge", "%s: %v", r.number, err)
		r.unblock()
	}

	if !r.blocked {
		r.block()
	}
	r.centre.deputy.do("record approve-purge", r.number)
	r.purged = true
	r.clearConversions()
}

// finish ends every cause for waiting. Then each open procedure must come to its end.
func (w *world) finish() {
	for _, c := range w.centres {
		w.resume(c)
	}
	for _, r := range w.records {
		if r.blocked && !r.purged {
			r.unblock()
		}
		if r.held && r.kept() {
			r.lift()
		}
	}
	w.check()
	w.endTransfers(func(*transfer) bool { return true })
	w.pass(disposalWait + keepDays*day)
	for _, a := range filter(w.appraisals, func(a *appraisal) bool { return !a.done }) {
		w.release(a)
	}
	w.eventually(w.checkExpired)
	w.check()
	for _, c := range filter(w.centres, (*centre).hasUnits) {
		w.destroyOutdated(c)
	}
}

// checkExpired wants the versions gone that a good one has replaced, where the unit's agreement still holds.
func (w *world) checkExpired() {
	w.checkStates()
	for _, r := range filter(w.records, func(r *record) bool { return r.usable() && w.mayExpire(r) && r.unit.active() }) {
		replaced := slices.ContainsFunc(w.laterVersions(r), func(later *record) bool { return !later.failed && later.usable() })
		expect(!replaced, "replaced versions expire", "%s", r.number)
	}
}
