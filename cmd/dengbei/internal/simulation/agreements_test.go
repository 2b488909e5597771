//go:build e2e && linux

package simulation

import (
	"slices"
	"time"
)

func agreementEvents() []event {
	return []event{{"end-agreement", 2, (*world).endAgreement}, {"change-partner", 3, (*world).changePartner}}
}

// agree lets a centre hold copies for another.
func (w *world) agree(owner, holder *centre) {
	id := w.name("copies-")
	w.eventually(func() { owner.operator.do("agreement propose", id, "--owner", owner.Code, "--holder", holder.Code) })
	w.eventually(func() { holder.operator.do("agreement approve", id) })
	owner.addPartner(holder, id)
}

func (c *centre) addPartner(holder *centre, agreements ...string) {
	if !slices.Contains(c.partners, holder) {
		c.partners = append(c.partners, holder)
	}
	c.formerPartners = except(c.formerPartners, holder)
	c.agreements[holder] = append(c.agreements[holder], agreements...)
}

// inheritPartners makes a successor the owner in a closed centre's agreements. Those between the two end.
func (c *centre) inheritPartners(closed *centre) {
	c.partners = except(c.partners, closed)
	for _, holder := range except(closed.partners, c) {
		c.addPartner(holder, closed.agreements[holder]...)
	}

	former := except(slices.Concat(c.formerPartners, closed.formerPartners), c, closed)
	c.formerPartners = except(former, c.partners...)
}

// endAgreement leaves a centre with one partner less.
func (w *world) endAgreement() {
	need(w.whole())
	u := pick(w, w.units, func(u *unit) bool { return u.active() && len(u.centre.partners) > 1 })
	w.leavePartner(u, func() {})
}

// changePartner replaces a partner by another member, which may have been one before, or else by a centre that joins.
func (w *world) changePartner() {
	need(w.whole())
	u := pick(w, w.units, func(u *unit) bool { return u.active() && len(u.centre.partners) > 0 })

	if others := except(except(w.running(), u.centre), u.centre.partners...); len(others) > 0 {
		w.leavePartner(u, func() { w.agree(u.centre, oneOf(w, others...)) })
		return
	}
	need(w.centre(wenzhou) == nil)
	w.leavePartner(u, w.addHolder)
}

// leavePartner has either party end an agreement of a unit's centre, and calls replace. The former holder stays a member.
func (w *world) leavePartner(u *unit, replace func()) {
	owner, former := u.centre, oneOf(w, u.centre.partners...)
	waits, purges := w.oneIn(2), w.oneIn(2)
	earlier := w.register(u)
	w.settle()
	held := w.hasPackOf(former, earlier) // a spare partner has nothing

	for _, id := range owner.agreements[former] {
		oneOf(w, owner, former).operator.do("agreement end", id)
	}
	delete(owner.agreements, former)
	owner.partners, owner.formerPartners = except(owner.partners, former), append(owner.formerPartners, former)
	w.awaitReplica(owner)
	w.awaitReplica(former)

	replace()
	later := w.register(u)
	w.check()
	expect(!w.hasPackOf(former, later), "a former holder gets no new records", "%s at %s", later.number, former.Code)

	if waits && held {
		w.awaitSurplusOrder(former, earlier)
	}
	if r := oneOf(w, earlier, earlier, later); purges && w.canPurge(r) {
		w.approvePurge(r)
		w.awaitOrder(r)
	}
}

// hasPackOf reports whether a centre's disks have the first file of a record.
func (w *world) hasPackOf(c *centre, r *record) (has bool) {
	w.eventually(func() { has = w.packsAt(c)[r.files[0].mark] != nil }) // a node may delete a pack during the search
	return has
}

// awaitSurplusOrder lets the time pass in which the order for a surplus copy comes due. A former holder's copy of a record must be
// deleted if the partners have replaced it, and must stay otherwise.
func (w *world) awaitSurplusOrder(former *centre, r *record) {
	w.pass(day)

	// The hourly job gets one run for that day, in the moment when running members look silent. Its order must precede the waiting period.
	w.awaitIdle()
	clock.step(time.Hour)
	w.vouchWhereCutOff()
	w.awaitJobs()
	w.pass(disposalWait + day)

	partners := r.centre.partners
	if len(partners) < wantedHolders || former.isRemote() && !slices.ContainsFunc(partners, (*centre).isRemote) {
		w.awaitIdle()
		expect(w.hasPackOf(former, r), "a copy stays until it is replaced", "%s at %s", r.number, former.Code)
		return
	}

	w.hourly(func() {
		expect(!w.hasPackOf(former, r), "a former holder deletes a copy that is replaced", "%s at %s", r.number, former.Code)
	})
}
