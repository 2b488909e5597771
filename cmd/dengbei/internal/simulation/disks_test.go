//go:build e2e && linux

package simulation

import (
	"slices"
	"strings"

	"dengbei/node/status/alarm"
)

func diskEvents() []event {
	return []event{
		{"hung-leader", 1, func(w *world) { w.failLeader(writesHang) }}, {"read-only-leader", 1, func(w *world) { w.failLeader(readOnly) }},
		{"hung-volume", 1, func(w *world) { w.failVolume(allHangs) }}, {"read-only-volume", 1, func(w *world) { w.failVolume(readOnly) }},
	}
}

// needFUSE skips the event on a machine that cannot mount a faulty disk.
func (w *world) needFUSE() {
	d, err := mountFaultyDisk(w.dir)
	if err != nil {
		panic(&violation{lacksMeans, err.Error()})
	}
	must(d.close())
}

// onFaultyDisk runs a node with one of its directories on a disk that f can break, and afterwards as before.
func (w *world) onFaultyDisk(c *centre, dir string, f func(*faultyDisk)) {
	d, err := mountFaultyDisk(dir)
	must(err)
	w.disk = d
	plain := c.Env
	c.Env = append(slices.Clone(plain), envMounts+"="+d.namespace)
	w.restart(c)
	c.Env = plain
	w.awaitQuiet()
	f(d)
	w.restart(c)
	w.disk = nil
	must(d.close())
}

// failLeader breaks the disk with the leader's data directory. The others must go on without it.
func (w *world) failLeader(fault diskFault) {
	need(w.whole())
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	c := pick(w, w.centres, func(c *centre) bool { return c.votes() && w.canSpare(c) && c != r.centre })
	w.needFUSE()
	w.onFaultyDisk(c, c.Config.DataDir, func(d *faultyDisk) {
		id, logged := c.status().GetServerId(), len(readFile(c.LogFile()))
		w.lead(c)
		d.set(fault)
		w.handIn(r, dir)()
		w.eventually(func() {
			expect(!r.centre.healthOf(id).GetHealthy(), "a member that cannot write is not called healthy", "%s", id)
		})
		d.set(noFault)
		if fault != readOnly { // a file system becomes writable only by a repair
			w.eventually(func() {
				expect(!c.Running() || r.centre.healthOf(id).GetHealthy(), "a member whose disk answers again catches up", "%s", id)
			})
		}
		log := readFile(c.LogFile())[logged:]
		expect(!strings.Contains(log, "\ngoroutine "), "a node stops without a panic", "%s: %.3000s", c.Code, log)
	})
	c.tolerated = append(c.tolerated, alarm.Failure, alarm.Logbook)
}

// failVolume breaks the volume with a centre's repositories while each centre with units gets a record. Only what needs the volume may wait,
// and it must go on without a restart.
func (w *world) failVolume(fault diskFault) {
	need(w.whole())
	c := pick(w, w.centres, w.stores)
	w.needFUSE()
	w.onFaultyDisk(c, w.diskInUse(c), func(d *faultyDisk) {
		d.set(fault)
		await := func() {}
		if own := filter(w.units, func(u *unit) bool { return u.active() && u.centre == c }); len(own) > 0 {
			await = w.handIn(w.newRecord(own[0]))
		}
		if others := filter(w.units, func(u *unit) bool { return u.active() && u.centre != c }); len(others) > 0 {
			w.handIn(w.newRecord(others[0]))()
		}
		w.awaitAlarm(c, alarm.Volume)
		c.endSessions()
		c.registrar.do("due")
		d.set(noFault)
		await()
		w.eventually(w.checkCopies)
		w.eventually(func() { c.expectNoCondition(alarm.Volume) })
	})
	c.causes = append(c.causes, c.volumes[len(c.volumes)-1]) // as of a scrub or a deletion that was due meanwhile
}
