//go:build e2e && linux

package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

func machineEvents() []event {
	return []event{
		{"kill", 3, (*world).kill}, {"add-holder", 1, (*world).addHolder}, {"drain-holder", 1, (*world).drainHolder},
		{"add-volume", 1, (*world).addVolume}, {"add-bucket", 2, (*world).addBucket},
		{"full-disk", 1, (*world).fullDisk}, {"full-bucket", 4, (*world).fullBucket},
	}
}

func (w *world) start(c *centre) {
	err := c.Serve(w.ctx)
	expect(err == nil, "a node starts", "%v", err)
}

// stop ends a node as an operator does. Commands on its data directory then see all that it has applied.
func (w *world) stop(c *centre) {
	must(syscall.Kill(c.PID(), syscall.SIGTERM))
	w.eventually(func() { expect(!c.Running(), "a node stops when it is told to", "%s", c.Code) })
}

func (w *world) restart(c *centre) {
	must(c.End())
	w.start(c)
	w.touch(c)
	c.incidents = append(c.incidents, alarm.Interrupted)
}

// kill ends a node with SIGKILL while a record is being registered.
func (w *world) kill() {
	c := pick(w, w.centres, (*centre).up)
	await := w.handIn(w.newRecord(pick(w, w.units, (*unit).active)))
	time.Sleep(time.Duration(w.random.IntN(200)) * time.Millisecond)
	w.restart(c)
	await()
}

func (w *world) addHolder() {
	need(w.whole() && w.centre(wenzhou) == nil)
	w.ca.operator.signIn()
	for _, c := range w.centres {
		c.registrar.signIn() // any of them may be the new centre's guardian
	}
	node, err := w.net.Join(w.ctx, w.spec(len(w.centres), wenzhou))
	expect(err == nil, "a centre can join", "%v", err)
	w.liftGuards(node)

	holder := w.addCentre(node)
	for _, owner := range w.owners() {
		w.agree(owner, holder)
		w.resumeOrders(owner) // if it was recovered without a partner, nobody could
		w.touch(owner)
	}
}

func (w *world) drainHolder() {
	need(w.whole())
	c := pick(w, w.centres, func(c *centre) bool { return w.stores(c) && !c.hasUnits() && w.canSpare(c) })
	w.eventually(func() { c.operator.do("network drain", c.Code) })
	c.draining, c.lacks = true, filter(w.centres, func(o *centre) bool { return !w.hasRecords(o) })
}

// volumesOf is the directory of a centre's further disks, and its bucket.
func (w *world) volumesOf(c *centre) string { return filepath.Join(w.bucket.dir, "centre-"+c.Code) }

func (w *world) addVolume() { w.addDisk(pick(w, w.centres, w.stores)) }

func (w *world) addDisk(c *centre) {
	name := w.name("disk")
	path := filepath.Join(w.volumesOf(c), name)
	must(os.MkdirAll(path, 0o700))
	w.moveTo(c, name, fmt.Sprintf("path: %q", path))
}

// diskInUse returns the mount point of the disk with a centre's repositories. If they are elsewhere, it moves them to a new one.
func (w *world) diskInUse(c *centre) string {
	if len(c.volumes) == 0 || c.usesBucket() {
		w.addDisk(c)
	}
	return filepath.Join(w.volumesOf(c), c.volumes[len(c.volumes)-1])
}

func (w *world) addBucket() {
	c, name, keys := pick(w, w.centres, w.stores), w.name("bucket"), w.path("keys")
	writeFile(keys, "AWS_ACCESS_KEY_ID=test\nAWS_SECRET_ACCESS_KEY=test\n")
	w.moveTo(c, name, fmt.Sprintf("endpoint: %q, bucket: centre-%s, prefix: %s, capacity_bytes: 1000000000000, credentials_file: %q", w.bucket.URL, c.Code, name, keys))
}

// moveTo adds a volume, and drains the one that was in use.
func (w *world) moveTo(c *centre, name, settings string) {
	text, old := readFile(c.File), "data"
	if len(c.volumes) == 0 {
		text += "volumes:\n"
	} else {
		old = c.volumes[len(c.volumes)-1]
	}
	writeFile(c.File, fmt.Sprintf("%s  - {name: %s, %s}\n", text, name, settings))
	c.operator.do("backup volume add", name)
	c.operator.do("backup volume drain", old)
	c.volumes = append(c.volumes, name)
	w.eventually(func() {
		for _, r := range decode[struct{ Repositories []struct{ ID, Volume string } }](c.operator.do("backup volume list")).Repositories {
			expect(r.Volume == name, "a drained volume is emptied", "%+v at %s", r, c.Code)
		}
	})
}

func (c *centre) usesBucket() bool {
	return c.up() && len(c.volumes) > 0 && strings.HasPrefix(c.volumes[len(c.volumes)-1], "bucket")
}

// fullDisk leaves a centre less free space than its reserve, for a while.
func (w *world) fullDisk() {
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	c := r.centre
	roomy := readFile(c.File)
	writeFile(c.File, strings.Replace(roomy, "reserve_bytes: 0", "reserve_bytes: 1000000000000000", 1))
	w.restart(c)
	_, err := r.unit.clerk.try("submit", r.submitArgs(dir)...)
	expect(rpc.Reason(err) == "QUARANTINE_FULL", "a full centre refuses submissions", "%v", err)
	w.awaitAlarm(c, alarm.Space)
	writeFile(c.File, roomy)
	w.restart(c)
	w.handIn(r, dir)()
}

// fullBucket has the object store refuse writes while a record is registered and copied.
func (w *world) fullBucket() {
	r, dir := w.newRecord(pick(w, w.units, func(u *unit) bool { return u.active() && u.centre.usesBucket() }))
	before := w.bucket.refusals.Load()
	w.bucket.full.Store(true)
	await := w.handIn(r, dir)
	w.eventually(func() {
		expect(w.bucket.refusals.Load() > before, "records go to the volume in use", "at %s", r.centre.Code)
	})
	w.bucket.full.Store(false)
	await()
}
