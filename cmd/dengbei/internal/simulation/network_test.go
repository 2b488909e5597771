//go:build e2e && linux

package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/client/launch"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

func networkEvents() []event {
	return []event{
		{"partition", 3, (*world).partition}, {"silence", 3, (*world).silence}, {"resume", 10, (*world).resumeAny},
		{"change-address", 2, (*world).changeAddress}, {"move-and-invite", 1, (*world).moveAndInvite},
	}
}

func (w *world) leader() (c *centre) {
	w.eventually(func() {
		code, _, _ := strings.Cut(w.running()[0].status().GetLeader(), "-")
		c = w.centre(code)
		expect(c != nil && c.up(), "the network has a leader", "%q", code)
	})
	return c
}

func (w *world) lead(c *centre) {
	w.eventually(func() {
		if w.leader() != c {
			c.operator.do("network transfer-leadership --to", c.Code)
		}
		expect(w.leader() == c, "a voter can be made the leader", "%s", c.Code)
	})
}

// partition cuts off the leader, a centre with units, or both, while a record is submitted. Only the majority may register it.
func (w *world) partition() {
	need(w.whole())
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	voter := pick(w, w.centres, (*centre).votes)
	minority := slices.Compact(oneOf(w, []*centre{voter}, []*centre{r.centre}, []*centre{voter, r.centre}))
	need(2*len(filter(minority, (*centre).votes)) < len(w.voters()))
	w.lead(voter)
	w.router.separate(minority...)
	await, cutOff := w.handIn(r, dir), slices.Contains(minority, r.centre)
	if !cutOff {
		await()
	}
	for _, c := range minority {
		w.awaitAlarm(c, alarm.Quorum)
	}
	if cutOff {
		s := decode[submitted](r.unit.clerk.do("submit", r.submitArgs(dir)...)).Submissions[0].Submission
		expect(len(s.Numbers) == 0, "a minority registers nothing", "%s has given %v", r.centre.Code, s.Numbers)
	}
	w.router.separate()
	if cutOff {
		await()
	}
}

// silence switches a centre off until the network has given it up. It stays off during the next events. The owners of its copies must be
// told: of the lag after a day, and of the unanswered audits after a week.
func (w *world) silence() {
	need(w.whole())
	c := pick(w, w.centres, w.canSpare)
	// Nobody gets a credential while her centre or the CA is off.
	w.replaceExpired()
	w.replaceCredentials(today().Add(longestPass + 30*day - identity.CredentialLifetime))
	owners := filter(w.centres, func(o *centre) bool {
		return o.hasUnits() && w.relies(o, c, func(x heldCopy) bool { return x.Sequence > 0 })
	})
	c.lastID = c.status().GetServerId()
	w.switchOff(c)
	c.silent, c.silentAt = true, w.passed
	w.awaitQuiet()
	var lagging *centre
	copied := func(u *unit) bool { return u.active() && slices.Contains(u.centre.partners, c) }
	if units := filter(w.units, copied); len(units) > 0 {
		u := oneOf(w, units...)
		w.handIn(w.newRecord(u))()
		if w.relies(u.centre, c, func(x heldCopy) bool { return x.Sequence < x.Newest }) {
			lagging = u.centre
		}
	}
	w.pass(2 * day)
	w.awaitMissed(c)
	if lagging != nil {
		w.inTime(lagPeriod, func() { lagging.expectAlarm(lagging.alarms(), alarm.Lag) })
	}
	if len(owners) > 0 {
		w.pass(8 * day)
	}
	for _, o := range owners {
		w.inTime(time.Hour, func() { // a round that the move fell into ends without it
			if w.relies(o, c, func(x heldCopy) bool { return x.Sequence > 0 }) { // nobody audits a holder that a spare one has replaced
				o.expectAlarm(o.alarms(), alarm.Holder)
			}
		})
	}
	w.pass(50 * day)
	w.awaitMissed(c)
}

// relies reports whether a holder is to keep an owner's records. Where placement has a choice, the owner must list a copy there that fits.
func (w *world) relies(owner, holder *centre, fits func(heldCopy) bool) bool {
	if len(owner.partners) <= wantedHolders {
		return slices.Contains(owner.partners, holder) && w.hasRecords(owner)
	}
	return slices.ContainsFunc(owner.copies(), func(x heldCopy) bool { return x.Centre == holder.Code && fits(x) })
}

// switchOff ends a node, and notes what is on its disks.
func (w *world) switchOff(c *centre) {
	must(c.End())
	w.eventually(func() { c.remains = w.marksAt(c) })
}

// awaitMissed returns when the leader has registered a centre's silence. A move of the clock may cause an election, and the new leader
// needs an hour of its own.
func (w *world) awaitMissed(c *centre) {
	var seen int64
	w.inTime(12*time.Hour, func() {
		leader, before := w.leader(), seen
		seen = 0
		h := leader.healthOf(c.lastID)
		expect(!h.GetHealthy() && today().Sub(time.UnixMilli(h.GetSinceMillis())) >= 12*time.Hour, "the leader misses a silent centre", "%v", h)
		seen = cmp.Or(before, today().UnixMilli())
		ran := func(j *nodepb.JobStatus) bool {
			return j.GetName() == "silent-members" && j.GetLastSuccessMillis() > seen
		}
		expect(slices.ContainsFunc(leader.status().GetJobs(), ran), "the leader registers who is silent", "%s", c.Code)
	})
}

func (w *world) resumeAny() {
	w.resume(oneOf(w, filter(w.centres, func(c *centre) bool { return c.silent || c.draining })...))
}

func (w *world) resume(c *centre) {
	if c.silent {
		w.restart(c)
		c.silent, c.remains = false, nil
		for _, owner := range w.ownersEverAt(c) {
			owner.tolerated = append(owner.tolerated, alarm.Holder)
		}
	}
	if c.draining {
		c.operator.do("network drain --undo", c.Code)
		c.draining, c.lacks = false, nil
	}
}

func (w *world) changeAddress() {
	c := pick(w, w.centres, (*centre).up)
	w.move(c)

	silent := filter(w.centres, func(o *centre) bool { return o.silent })
	if len(silent) > 0 && len(w.running()) == 1 { // another member has to reach it there first
		w.awaitAlarm(c, alarm.Address)
		w.resume(silent[0])
	}
	w.awaitAddress(c)
}

// moveAndInvite has a centre join in the first moments after its inviter has moved.
func (w *world) moveAndInvite() {
	need(w.whole() && w.centre(wenzhou) == nil)
	w.move(w.ca)
	w.eventually(func() { w.ca.registrar.do("record list --level linearizable") }) // an invitation needs a leader
	w.addHolder()
	w.awaitAddress(w.ca)
}

// move gives a centre new ports for its peers. The web address stays, since papers have it.
func (w *world) move(c *centre) {
	ports, err := launch.FreePorts(2)
	must(err)
	moved := strings.NewReplacer(c.Config.Peer.Listen, fmt.Sprint(c.Host, ":", ports[0]), c.Config.Gossip.Listen, fmt.Sprint(c.Host, ":", ports[1]))
	writeFile(c.File, moved.Replace(readFile(c.File)))
	c.Config, err = config.Load(c.File)
	must(err)
	w.restart(c)
	c.endSessions()
}

func (w *world) awaitAddress(c *centre) {
	for _, other := range filter(w.centres, (*centre).up) {
		w.eventually(func() {
			members := string(other.operator.do("network members"))
			expect(strings.Contains(members, c.Config.Peer.Listen), "a new address is registered", "of %s at %s", c.Code, other.Code)
		})
	}
}
