//go:build e2e && linux

package simulation

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// wantedCopies is the number of running holders that must have a centre's records.
func (c *centre) wantedCopies() int {
	return min(wantedHolders, len(filter(c.holders(), func(h *centre) bool { return !h.draining })))
}

// stored reports whether a record's content must be in its repository.
func (w *world) stored(r *record) bool { return r.kept() && !r.lost && !w.mayExpire(r) }

// checkCopies looks for every kept file in the packs of its centre and of its holders.
func (w *world) checkCopies() {
	at := map[string][]*centre{}
	for _, c := range w.running() {
		for mark := range w.packsAt(c) {
			at[mark] = append(at[mark], c)
		}
	}

	for _, r := range filter(w.records, w.stored) {
		for _, f := range r.files {
			own := slices.Contains(at[f.mark], r.centre) || r.centre.remains[f.mark] != nil
			held := len(filter(r.centre.holders(), func(h *centre) bool { return slices.Contains(at[f.mark], h) }))
			expect(f.destroyed || own && held >= r.centre.wantedCopies(), "what is kept has its copies",
				"%s of %s: at its centre %t, and at %d holders", f.mark, r.number, own, held)
		}
	}

	for _, c := range w.owners() {
		for _, x := range c.copies() {
			expect(x.Sequence == x.Newest || slices.Contains(c.formerPartners, w.centre(x.Centre)), "holders catch up", "%+v", x)
		}
	}
}

type heldCopy struct {
	Repository, Centre string
	Sequence, Newest   uint64
}

// copies returns those on which a centre counts.
func (c *centre) copies() []heldCopy {
	return decode[struct{ Copies []heldCopy }](c.operator.do("backup holders")).Copies
}

func (c *centre) safety() *nodepb.SafetyReply {
	return ask(c.operator, func(ctx context.Context, client *rpc.Client) (*nodepb.SafetyReply, error) {
		return client.Operation.Safety(ctx, &nodepb.SafetyRequest{})
	})
}

// shownRecord is what a record's page says of its storage.
type shownRecord struct {
	Repository, Snapshot, Path string
	Lost                       bool
	Copies                     []struct{ Centre string }
}

func (r *record) show() shownRecord {
	return decode[shownRecord](r.centre.registrar.do("record show", r.number))
}

// countedAt returns the centres at which the record's page or the safety page counts a copy of it.
func (w *world) countedAt(shown shownRecord, safety *nodepb.SafetyReply) []*centre {
	var codes []string
	for _, x := range shown.Copies {
		codes = append(codes, x.Centre)
	}
	for _, x := range safetyOf(safety, shown.Repository).GetStandings() {
		if x.GetObstacle() == "" {
			codes = append(codes, x.GetCentre())
		}
	}
	return filter(w.centres, func(c *centre) bool { return slices.Contains(codes, c.Code) })
}

func safetyOf(safety *nodepb.SafetyReply, id string) *nodepb.RepositorySafety {
	for _, r := range safety.GetRepositories() {
		if r.GetRepository() == id {
			return r
		}
	}
	return nil
}

// checkCountedCopies wants each copy that counts to be sound, and enough copies to count.
func (w *world) checkCountedCopies() {
	for _, c := range filter(w.owners(), w.touched.hasLists) {
		for _, counted := range w.readCountedCopies(c) {
			expect(int(counted.GetCopies()) >= c.wantedCopies(), "a sound copy counts", "%v", counted)
		}
	}
}

// readCountedCopies reads a centre's records from the disk of each copy that counts, without that centre's node, which would repair it.
// It returns what the safety page says of each record's repository.
func (w *world) readCountedCopies(c *centre) (counted []*nodepb.RepositorySafety) {
	safety, disks := c.safety(), w.newDiskReader()

	// A deletion repacks the other records of its repository.
	all := slices.ContainsFunc(w.touched.records, func(r *record) bool { return r.centre == c && (!r.kept() || r.appraised) })
	for _, r := range filter(w.recordsOf(c), func(r *record) bool { return (all || w.touched.hasContent(r)) && w.stable(r) }) {
		shown := r.show()
		disks.expectCopies(r, shown, w.countedAt(shown, safety))
		counted = append(counted, safetyOf(safety, shown.Repository))
	}
	return counted
}

// diskReader reads records from repositories as they were when it first opened each.
type diskReader struct {
	w    *world
	open map[string]*repository.Repository // by directory

	withoutDeclaration bool // bagit.txt is not read
}

func (w *world) newDiskReader() diskReader {
	return diskReader{w: w, open: map[string]*repository.Repository{}}
}

func (d diskReader) expectCopies(r *record, shown shownRecord, at []*centre) {
	const rule = "a copy that counts can restore its records"
	for _, c := range at {
		expect(!c.closed, rule, "%s at %s, which has closed", r.number, c.Code)

		if c.silent { // it may have the record under a snapshot that an order has replaced since
			for _, f := range r.files {
				expect(f.destroyed || slices.ContainsFunc(c.remains[f.mark], isPack), rule, "the silent %s lacks %s of %s", c.Code, f.mark, r.number)
			}
			continue
		}

		err := d.read(d.w.repositoryAt(c, shown.Repository), shown)
		expect(err == nil, rule, "%s at %s: %v", r.number, c.Code, err)
	}
}

// read reads and authenticates all files of a record.
func (d diskReader) read(dir string, shown shownRecord) error {
	if dir == "" {
		return fmt.Errorf("%s: %w", shown.Repository, fs.ErrNotExist)
	}
	if d.open[dir] == nil {
		d.open[dir] = d.w.openRepository(dir)
	}
	repo, ctx := d.open[dir], d.w.ctx

	snapshot, err := digest.Parse(shown.Snapshot)
	must(err)
	root, err := restore.Find(ctx, repo, snapshot, shown.Path)
	if err != nil {
		return err
	}
	return restore.Walk(ctx, repo, *root.Subtree, func(_ string, n *repository.Node, err error) error {
		if err != nil || n.Type != repository.TypeFile || d.withoutDeclaration && n.Name == "bagit.txt" {
			return err
		}
		return restore.Dump(ctx, repo, n, io.Discard)
	})
}

// repositoryAt returns the directory of a repository at a centre, or nothing.
func (w *world) repositoryAt(c *centre, id string) string {
	for _, dir := range w.storesOf(c) {
		for _, pattern := range []string{id, "*/" + id, "*/*/" + id} {
			if found, _ := filepath.Glob(filepath.Join(dir, pattern, "config")); len(found) > 0 {
				return filepath.Dir(found[0])
			}
		}
	}
	return ""
}

// drill has a centre get all its records back from its holders.
func (w *world) drill() {
	need(w.whole())
	c := pick(w, w.records, func(r *record) bool { return r.usable() && len(r.centre.holders()) > 0 }).centre
	need(!slices.ContainsFunc(w.recordsOf(c), func(r *record) bool { return r.blocked && r.kept() })) // no drill reads those
	c.operator.do("drill run --whole")
}
