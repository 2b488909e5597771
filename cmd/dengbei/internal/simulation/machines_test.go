//go:build e2e && linux

package simulation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/rpc"
)

func machineEvents() []event {
	return []event{
		{"kill", 3, (*world).kill}, {"add-holder", 1, (*world).addHolder}, {"drain-holder", 1, (*world).drainHolder},
		{"add-volume", 1, (*world).addVolume}, {"add-bucket", 2, (*world).addBucket},
		{"full-disk", 1, (*world).fullDisk}, {"full-bucket", 2, (*world).fullBucket}, {"rot", 3, (*world).rot},
	}
}

func (w *world) start(c *centre) {
	err := c.Serve(w.ctx)
	expect(err == nil, "a node starts", "%v", err)
}

func (w *world) restart(c *centre) {
	must(c.End())
	w.start(c)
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
	w.ca.registrar.signIn()
	node, err := w.net.Join(w.ctx, w.spec(len(w.centres)+1, wenzhou, 120.699, 27.994))
	expect(err == nil, "a centre can join", "%v", err)
	w.agree(w.addCentre(node))
}

// agree lets a centre hold copies for those that have units.
func (w *world) agree(holder *centre) {
	for _, c := range filter(w.centres, (*centre).hasUnits) {
		id := w.name("copies-")
		w.eventually(func() { c.operator.do("agreement propose", id, "--owner", c.Code, "--holder", holder.Code) })
		w.eventually(func() { holder.operator.do("agreement approve", id) })
	}
}

func (w *world) drainHolder() {
	need(w.whole())
	c := w.centre(hangzhou)
	w.eventually(func() { c.operator.do("network drain", c.Code) })
	c.draining, c.lacks = true, filter(w.centres, func(o *centre) bool { return !w.hasRecords(o) })
}

// volumesOf is the directory of a centre's further disks, and its bucket.
func (w *world) volumesOf(c *centre) string { return filepath.Join(w.bucket.dir, "centre-"+c.Code) }

func (c *centre) stores() bool { return c.up() && (c.hasUnits() || c.Code == province) }

func (w *world) addVolume() { w.addDisk(pick(w, w.centres, (*centre).stores)) }

func (w *world) addDisk(c *centre) {
	name := w.name("disk")
	path := filepath.Join(w.volumesOf(c), name)
	must(os.MkdirAll(path, 0o700))
	w.moveTo(c, name, fmt.Sprintf("path: %q", path))
}

func (w *world) addBucket() {
	c, name, keys := pick(w, w.centres, (*centre).stores), w.name("bucket"), w.path("keys")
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

// rot damages a pack that other centres have too. The next scrub must repair it.
func (w *world) rot() {
	r := pick(w, w.records, func(r *record) bool { return r.usable() && !r.version && !r.files[0].destroyed })
	c := oneOf(w, r.centre, r.centre, w.centre(province))
	need(c.up())
	path := oneOf(w, filter(w.marksAt(c)[r.files[0].mark], packPath.MatchString)...)
	inUse := func(x heldCopy) bool { return strings.Contains(path, "/"+x.Repository+"/") }
	need(c == r.centre || w.relies(r.centre, c, inUse)) // nobody repairs a surplus copy
	sound := readFile(path)
	damaged := []byte(sound)
	damaged[len(damaged)/3] ^= 1
	must(errors.Join(os.Chmod(path, 0o600), os.WriteFile(path, damaged, 0o600)))
	w.pass(day)
	w.pass(31 * day)
	w.eventually(func() {
		now, err := os.ReadFile(path)
		expect(string(now) == sound, "the scrub repairs damage", "%s: %v", path, err)
	})
	if c != r.centre {
		w.pass(day) // a copy that has failed its audits counts again after the next
	}
	c.incidents = append(c.incidents, alarm.Healed)
	for _, source := range filter(w.centres, func(o *centre) bool { return o != c && c != r.centre }) { // it sees a holder repair its copy
		source.tolerated = append(source.tolerated, alarm.Holder)
	}
}
