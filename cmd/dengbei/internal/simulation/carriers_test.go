//go:build e2e && linux

package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

func carrierEvents() []event {
	return []event{
		{"carrier", 2, (*world).plainCarrier}, {"offline-set", 3, (*world).offlineSet}, {"destroy-carriers", 2, (*world).destroyCarriers},
		{"seed", 2, (*world).seed},
	}
}

// The complete sets of each centre.
const (
	encryptedSet = "a"
	readableSet  = "b"
)

type carrier struct {
	number string // as its centre lists it
	dir    string
	set    string // empty for a plain carrier
	marks  map[string][]string
}

func (w *world) addCarrier(c *centre, dir, set string) *carrier {
	k := &carrier{filepath.Base(dir), dir, set, w.marksIn(dir)}
	c.carriers, c.numbered = append(c.carriers, k), append(c.numbered, k.number)
	w.touch(c)
	for _, mark := range w.keptOut() {
		expect(k.marks[mark] == nil, staysOut, "%s is in %v", mark, k.marks[mark])
	}
	return k
}

// inheritCarriers passes on those of a closed centre. A number that both have given gets that centre's code.
func (w *world) inheritCarriers(c, closed *centre) {
	for _, k := range closed.carriers {
		if slices.Contains(c.numbered, k.number) {
			k.number += "_" + closed.Code
		}
	}
	for _, number := range filter(closed.numbered, func(number string) bool { return slices.Contains(c.numbered, number) }) {
		w.reprintWith(number)
	}
	for _, p := range filter(w.papers, func(p *paper) bool { return p.command == purgeCommand && p.records[0].exportedElsewhere }) {
		p.text = "" // one centre now has both that medium and the key to the title on it
	}
	c.carriers, closed.carriers = append(c.carriers, closed.carriers...), nil
}

// reprintWith lets the papers change that list a carrier.
func (w *world) reprintWith(number string) {
	for _, p := range w.papers {
		if (p.command == purgeCommand || p.command == destructionCommand) && strings.Contains(p.text, number) {
			p.text = ""
		}
	}
}

// plainCarrier begins a new set of plain carriers, and checks all earlier media.
func (w *world) plainCarrier() {
	c := pick(w, w.records, (*record).usable).centre
	for _, k := range c.carriers {
		if k.set == "" {
			c.custodian.do("carrier check --own-disk", k.dir)
		} else {
			c.custodian.do("carrier set check", k.dir)
		}
	}
	dir := w.path("K")
	c.custodian.do("carrier write --own-disk", dir, "--set", w.name("set"))
	w.addCarrier(c, dir, "")
}

func (w *world) offlineSet() {
	w.writeSet(pick(w, w.records, func(r *record) bool { return r.usable() && !r.tradeSecret }).centre, oneOf(w, encryptedSet, readableSet))
}

// belongsOn reports whether a set must have the record. A readable set must have no other.
func (r *record) belongsOn(set string) bool {
	return r.usable() && (set != readableSet || !r.tradeSecret)
}

// writeSet brings a complete set up to date. A record whose item list is not under a checkpoint yet is named, and waits for the next run.
func (w *world) writeSet(c *centre, set string) {
	run := w.writeMedia(c, set)
	for again := 0; again < 5 && run.Omitted["not_ready"]+run.Incomplete["not_ready"] > 0; again++ {
		time.Sleep(time.Second)
		w.settle()
		run = w.writeMedia(c, set)
	}
	w.checkSet(c, set)
}

// setRun is the outcome of `carrier set write`. The numbers are of records, by the reason.
type setRun struct {
	Media               []string
	Omitted, Incomplete map[string]int
}

func (w *world) writeMedia(c *centre, set string) setRun {
	drive := filepath.Join(w.dir, "media", c.Code)
	must(os.MkdirAll(drive, 0o700))
	out := c.custodian.do("carrier set write --medium drive --own-disk", set, "--to", drive, fmt.Sprint("--readable=", set == readableSet))
	run := decode[setRun](out)
	for _, number := range run.Media {
		k := w.addCarrier(c, filepath.Join(drive, number), set)
		for _, r := range w.records {
			r.exportedElsewhere = r.exportedElsewhere || r.centre != c && !r.purged
			expect(set != readableSet || k.marks[r.title] == nil || r.centre == c && r.belongsOn(set), "a readable set has nothing secret", "%s in %v", r.number, k.marks[r.title])
		}
	}
	return run
}

// checkSet looks for every kept file on the media of a set that has just been written.
func (w *world) checkSet(c *centre, set string) {
	for _, r := range filter(w.records, func(r *record) bool { return r.centre == c && w.stable(r) && r.belongsOn(set) }) {
		for _, f := range r.files {
			has := func(k *carrier) bool { return k.set == set && k.marks[f.mark] != nil }
			expect(f.destroyed || slices.ContainsFunc(c.carriers, has), "a complete set has what is kept", "set %s lacks %s of %s", set, f.name, r.number)
		}
	}
}

// outdated returns the carriers that a centre wants destroyed.
func (c *centre) outdated() []*carrier {
	if len(c.carriers) == 0 {
		return nil
	}
	type listed struct {
		Number   string
		Outdated bool
	}
	all := decode[struct{ Carriers []listed }](c.custodian.do("carrier list")).Carriers
	return filter(c.carriers, func(k *carrier) bool { return slices.Contains(all, listed{k.number, true}) })
}

func (w *world) destroyCarriers() {
	w.destroyOutdated(pick(w, w.centres, func(c *centre) bool { return len(c.outdated()) > 0 }))
}

// destroyOutdated replaces and destroys the carriers that the centre lists. Nothing destroyed may be left on the others.
func (w *world) destroyOutdated(c *centre) {
	var written []string
	for _, k := range c.outdated() {
		if k.set != "" && !slices.Contains(written, k.set) {
			w.writeSet(c, k.set)
			written = append(written, k.set)
		}

		// No new medium can replace one with a lost record, so the custodian has to give that up too.
		hasLost := slices.ContainsFunc(w.recordsOf(c), func(r *record) bool { return r.lost && k.marks[r.files[0].mark] != nil })
		c.custodian.do("carrier destroy --witness 甲 --witness 乙 --method 粉碎", k.number, fmt.Sprint("--unreplaced=", k.set == "" || hasLost))
		must(os.RemoveAll(k.dir))
		c.carriers = filter(c.carriers, func(other *carrier) bool { return other != k })
		w.reprintWith(k.number)
	}
	for _, set := range written {
		w.checkSet(c, set)
	}
	for mark := range w.gone() {
		for _, k := range c.carriers {
			expect(k.marks[mark] == nil, "every carrier with destroyed content is listed for destruction", "%s is in %v", mark, k.marks[mark])
		}
	}
}

// seed brings an import to a holder by drive. The drive may have lost a pack on its way, and the holder may restart meanwhile.
func (w *world) seed() {
	need(w.whole())
	c := pick(w, w.owners(), func(c *centre) bool { return len(c.partners) <= wantedHolders })
	holder := oneOf(w, c.holders()...)

	c.custodian.do("carrier seed announce", holder.Code)
	s := w.addRows(c)
	w.startImport(s)
	w.finishImport(s)

	drive := filepath.Join(w.dir, "media", w.name("drive"))
	must(os.MkdirAll(drive, 0o700))
	out := c.custodian.do("carrier seed write --own-disk", holder.Code, "--to", drive)
	run := decode[setRun](out)
	for _, number := range run.Media {
		w.addCarrier(c, filepath.Join(drive, number), "")
	}

	if w.oneIn(3) {
		w.restart(holder)
	}
	r := w.records[len(w.records)-1]
	shown := r.show()
	expect(!slices.Contains(w.countedAt(shown, c.safety()), holder), "a copy that travels does not count", "%s at %s", r.number, holder.Code)

	if w.oneIn(3) {
		pack := w.marksIn(drive)[r.files[0].mark][0]
		defer writeFile(pack, readFile(pack)) // later checks of the carrier expect it
		must(os.Remove(pack))
	}
	w.eventually(func() { holder.custodian.do("carrier seed load", drive) })
}
