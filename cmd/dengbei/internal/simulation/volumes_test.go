//go:build e2e && linux

package simulation

import (
	"errors"
	"os"
	"path/filepath"

	"dengbei/node/status/alarm"
)

func volumeEvents() []event {
	return []event{{"put-back-volume", 3, (*world).putBackVolume}, {"replug-volume", 3, (*world).replugVolume}}
}

// olderVolume is a snapshot of the directories with a centre's repositories. Its registry and its other stores are not in it.
type olderVolume struct {
	of     *centre
	images map[string]string // by directory
	lacks  bool              // files that the centre has stored since
	paused []*centre         // to which the centre's links are paused, so that it cannot fetch at once
}

// pickCopied chooses a centre with repositories that others have too, and a unit whose records it may get.
func (w *world) pickCopied() (*centre, *unit) {
	need(w.whole())
	u := pick(w, w.units, func(u *unit) bool { return u.active() && len(u.centre.partners) > 0 })
	c := oneOf(w, u.centre, oneOf(w, u.centre.partners...))
	need(!c.hasUnits() || len(c.partners) > 0)
	return c, u
}

// putBackVolume starts a node on an older state of its repositories: in its data directory, on its disks and in its bucket.
func (w *world) putBackVolume() {
	c, u := w.pickCopied()
	older := w.workPastVolume(c, u, w.storesOf(c)...)

	w.stop(c)
	older.putBack()
	w.start(c)
	w.awaitRepair(older)
}

// replugVolume unplugs a disk of a running node, and plugs it in again in an older state.
func (w *world) replugVolume() {
	c, u := w.pickCopied()
	dir := w.diskInUse(c)
	older := w.workPastVolume(c, u, dir)

	unplugged := w.path("unplugged")
	must(errors.Join(os.Rename(dir, unplugged), os.Mkdir(dir, 0o700))) // the mount point stays
	w.awaitAlarm(c, alarm.Volume)
	for path := range filesBelow(dir) {
		expect(false, "an unreachable volume is not an empty one", "%s has written %s", c.Code, path)
	}

	must(os.RemoveAll(unplugged))
	older.putBack()
	w.eventually(func() { c.expectNoCondition(alarm.Volume) })
	w.awaitRepair(older)
	c.causes = append(c.causes, filepath.Base(dir)) // as of a job that was due meanwhile
}

// workPastVolume copies some directories of a centre. Then a unit's centre registers a record, and at times purges an earlier one.
func (w *world) workPastVolume(c *centre, u *unit, dirs ...string) olderVolume {
	purges, pauses := w.oneIn(2), w.oneIn(2)
	earlier := w.register(u)
	w.settle()
	w.awaitIdle()

	older := olderVolume{of: c, images: map[string]string{}}
	c.whileFrozen(func() {
		for _, dir := range dirs {
			older.images[dir] = w.path("image")
			must(os.MkdirAll(dir, 0o700))
			w.copyDir(dir, older.images[dir])
		}
	})

	later := w.register(u)
	if purges && w.canPurge(earlier) {
		w.approvePurge(earlier)
		w.awaitOrder(earlier)
	}
	w.check()
	w.awaitIdle()
	older.lacks = w.hasPackOf(c, later)

	if pauses && c != u.centre {
		older.paused = except(w.running(), c)
	}
	for _, other := range older.paused {
		c.operator.do("backup pause", other.Code)
	}
	return older
}

// putBack uses the images up.
func (v olderVolume) putBack() {
	for dir, image := range v.images {
		must(errors.Join(os.RemoveAll(dir), os.Rename(image, dir)))
	}
}

// awaitRepair wants a copy not to count while it lacks files, and then to be as before. Nobody runs a check, a restore or a backup.
func (w *world) awaitRepair(v olderVolume) {
	c := v.of
	for _, owner := range w.owners() {
		w.eventually(func() { w.readCountedCopies(owner) })
	}
	for _, other := range v.paused {
		c.operator.do("backup resume", other.Code)
	}

	w.awaitDisks()
	if v.lacks {
		c.incidents = append(c.incidents, alarm.Healed)
		w.noteRefetch(c)
	}
}

// noteRefetch explains the alarm of a repairing holder's sources. They cannot tell it from one that borrows files for an audit.
func (w *world) noteRefetch(holder *centre) {
	for _, source := range except(w.running(), holder) {
		source.causes = append(source.causes, "requests files that it confirmed it has: "+holder.Code)
		source.causes = append(source.causes, "failed the audit of a copy that it confirmed: "+holder.Code) // if it came before the files
	}

	// An order that it has to obey again waits until the missing files are back.
	holder.causes = append(holder.causes, "the files that stay are not all sound here")
}

// awaitDisks returns when missing files are back and purged ones are gone. It skips hours at most, so it does not wait for a scrub.
func (w *world) awaitDisks() {
	w.touched.all = true
	w.eventually(w.checkCopies)
	w.eventually(w.checkDeleted)
}
