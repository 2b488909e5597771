//go:build e2e && linux

package simulation

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
	"dengbei/node/status/alarm"
)

func fileEvents() []event {
	return []event{
		{"rot", 2, (*world).rot}, {"lose-file", 2, (*world).loseFile}, {"lose-file-everywhere", 4, (*world).loseFileEverywhere},
		{"submit-again", 6, (*world).submitAgain}, {"give-up", 3, (*world).giveUp},
		{"delete-caches", 2, (*world).deleteCaches}, {"drill", 1, (*world).drill},
	}
}

// pickCopy chooses a record that has several copies, and the centre of one of them.
func (w *world) pickCopy() (r *record, at *centre, shown shownRecord) {
	r = pick(w, w.records, func(r *record) bool {
		return r.usable() && !r.version && !r.files[0].destroyed && r.centre.wantedCopies() > 0
	})
	at, shown = oneOf(w, r.centre, r.centre, r.centre.holders()[0]), r.show()

	inUse := func(x heldCopy) bool { return x.Repository == shown.Repository }
	need(at == r.centre || !at.draining && w.relies(r.centre, at, inUse)) // nobody repairs a surplus copy
	return r, at, shown
}

// fileOf returns a file that a record needs, by its path in the repository: a pack, the index of that, or the snapshot.
func (w *world) fileOf(r *record, shown shownRecord, kind chunkstore.Kind) string {
	if kind == chunkstore.Snapshot {
		return filepath.Join("snapshots", strings.TrimPrefix(shown.Snapshot, "sha256:"))
	}

	repo := w.openRepository(w.repositoryAt(r.centre, shown.Repository))
	pack := oneOf(w, repo.Locate(repository.DataBlob, sha256.Sum256([]byte(r.files[0].content)))...).Pack.ID.Hex()
	if kind == chunkstore.Pack {
		return filepath.Join("data", pack[:2], pack)
	}

	for index, err := range repo.Files().List(w.ctx, chunkstore.Index) {
		must(err)
		text, err := repo.LoadPlain(w.ctx, index.Name)
		must(err)
		if bytes.Contains(text, []byte(pack)) {
			return filepath.Join("index", index.Name.ID.Hex())
		}
	}
	panic("no index file has the pack " + pack)
}

func (w *world) anyFileKind() chunkstore.Kind {
	return oneOf(w, chunkstore.Pack, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot)
}

// rot flips a bit in a pack that other centres have too.
func (w *world) rot() {
	w.damageCopy(chunkstore.Pack, func(path string) error {
		content := []byte(readFile(path))
		content[len(content)/3] ^= 1
		return errors.Join(os.Chmod(path, 0o600), os.WriteFile(path, content, 0o600))
	})
}

// loseFile deletes a file that other centres have too.
func (w *world) loseFile() { w.damageCopy(w.anyFileKind(), os.Remove) }

// damageCopy harms a file at one centre. The next scrub must repair it.
func (w *world) damageCopy(kind chunkstore.Kind, harm func(path string) error) {
	r, c, shown := w.pickCopy()
	path := filepath.Join(w.repositoryAt(c, shown.Repository), w.fileOf(r, shown, kind))
	sound := readFile(path)
	must(harm(path))
	c.harmed = filepath.Base(path)

	w.awaitScrub()
	w.eventually(func() {
		now, err := os.ReadFile(path)
		expect(string(now) == sound, "the scrub repairs damage", "%s: %v", path, err)
	})
	if c != r.centre {
		w.proveCopies(r.centre)
	}

	w.touched.all = true
	c.incidents = append(c.incidents, alarm.Healed)
	for _, source := range filter(w.centres, func(o *centre) bool { return o != c && c != r.centre }) { // it sees a holder repair its copy
		source.tolerated = append(source.tolerated, alarm.Holder)
	}
}

// proveCopies has the copies count again that have failed an audit or a drill. Audits are daily, and the operator repeats the drill.
func (w *world) proveCopies(c *centre) {
	w.pass(day)
	w.hourly(func() {
		_, err := c.operator.try("drill run") // it is incomplete without holders
		for _, r := range c.safety().GetRepositories() {
			expect(int(r.GetCopies()) >= c.wantedCopies(), "a repaired copy counts again", "%v: %v", r, err)
		}
	})
}

// awaitScrub lets a whole period pass. The first one begins when the scrub first sees a repository.
func (w *world) awaitScrub() {
	w.pass(day)
	w.pass(31 * day)
}

// mayBeLost reports whether the model can follow a record through a loss: no procedure has begun on it.
func (r *record) mayBeLost() bool {
	decided := slices.ContainsFunc(r.files, func(f *file) bool { return f.opened || len(f.corrections) > 0 })
	return r.current() && !r.appraised && !r.inTransfer && !r.linked && !decided
}

// loseFileEverywhere deletes a file at all centres. Exactly the records that cannot be read without it must become lost.
func (w *world) loseFileEverywhere() {
	need(w.whole())
	r := pick(w, w.records, (*record).mayBeLost)
	c, shown, kind := r.centre, r.show(), w.anyFileKind()
	name := w.fileOf(r, shown, kind)

	var harmed []*record
	if kind != chunkstore.Index { // an index is rebuilt from the packs
		harmed = w.recordsNeeding(c, shown.Repository, name)
	}
	need(len(filter(harmed, (*record).mayBeLost)) == len(harmed))

	for _, at := range w.running() {
		if dir := w.repositoryAt(at, shown.Repository); dir != "" {
			must(os.RemoveAll(filepath.Join(dir, name)))
			at.tolerated = append(at.tolerated, alarm.Damaged, alarm.Healed, alarm.Holder, alarm.Undeleted)
		}
	}
	for _, r := range harmed {
		r.lost, c.hasLostFiles = true, true
	}

	w.touched.all = true
	w.awaitScrub()
	w.eventually(w.checkLost)
	w.eventually(func() { c.operator.do("backup check") }) // it passes once the loss is registered
	w.eventually(w.checkCopies)
	w.proveCopies(r.centre)
}

// recordsNeeding reads a centre's records from a copy of their repository that lacks one file, and returns those that fail.
func (w *world) recordsNeeding(c *centre, id, name string) []*record {
	dir := filepath.Join(w.path("trial"), id)
	defer os.RemoveAll(dir)
	must(errors.Join(os.CopyFS(dir, os.DirFS(w.repositoryAt(c, id))), os.Remove(filepath.Join(dir, name))))

	disks := w.newDiskReader()
	disks.withoutDeclaration = true // the owner writes a lost one anew
	return filter(w.recordsOf(c), func(r *record) bool {
		if !r.kept() || r.lost {
			return false
		}
		shown := r.show()
		need(shown.Snapshot != "") // the page of a blocked record does not say where it is
		return shown.Repository == id && disks.read(dir, shown) != nil
	})
}

// submitAgain has the unit of a lost record deliver the same folder.
func (w *world) submitAgain() {
	r := pick(w, w.records, func(r *record) bool {
		return r.lost && r.unit == r.submitter && r.unit.active() && !slices.ContainsFunc(r.files, w.wasPurged)
	})
	if r.blocked {
		_, err := r.unit.clerk.try("submit", r.submitted...)
		expect(err != nil, "a unit is not told that a lost record is stored", "%s", r.number)
		return
	}

	r.unit.clerk.do("submit", r.submitted...)
	r.lost, r.givenUp = false, false
	w.eventually(func() { expect(!r.show().Lost, "a lost record comes back under its number", "%s", r.number) })
}

func (w *world) giveUp() {
	pick(w, w.records, (*record).awaited).giveUp()
}

func (r *record) giveUp() {
	r.centre.registrar.do("backup lost --reason 原件已毁 --give-up", r.number)
	r.givenUp = true
}

// giveUpAll ends a centre's wait for its lost records, which may hold up a disposal or purge.
func (w *world) giveUpAll(c *centre) {
	for _, r := range filter(w.recordsOf(c), (*record).awaited) {
		r.giveUp()
	}
}

// deleteCaches deletes all that a stopped node declares as a cache or as progress. No answer may change.
func (w *world) deleteCaches() {
	c := oneOf(w, append(w.running(), w.owners()...)...)
	must(c.End())
	must(network.CheckStores(c.Config.DataDir))

	for path := range filesBelow(c.Config.DataDir) {
		store, _ := network.StoreOf(strings.TrimPrefix(path, c.Config.DataDir+"/"))
		if store.Kind == "cache" || store.Kind == "progress" {
			must(os.Remove(path))
		}
	}

	w.restart(c)
	w.verifyAgain(c)
	w.importLost(c)
	w.touched.all = true
}
