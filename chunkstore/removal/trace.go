package removal

import (
	"context"
	"fmt"
	"hash/maphash"
	"path"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/prune"
	"dengbei/chunkstore/repository"
)

// use says what refers to a blob.
type use uint8

const (
	needed   use = 1 << iota // a snapshot that stays
	removed                  // a snapshot that goes, or one of the paths below an orphaned root
	orphaned                 // the root of a snapshot that is not there, outside the paths
	onTheWay                 // it is such a root, or a directory between that and the paths
	fragment                 // a directory whose parents are unknown
	holed                    // it is a directory with a lost one below it

	remains = orphaned | onTheWay | fragment
)

// blobKey is a blob's type and ID under two secret seeds, in half the memory.
type blobKey [2]uint64

// trace knows what refers to each blob of a repository, before the surplus of a plan is deleted.
type trace struct {
	Store
	repo    *repository.Repository
	paths   []string
	present map[chunkstore.Name]bool // packs
	all     []*repository.Snapshot
	roots   []repository.ID // of these, and of snapshots that are not there

	seeds [2]maphash.Seed
	uses  map[blobKey]use

	incomplete bool            // it is not known what some snapshot needs, so what nothing refers to may be needed
	holes      bool            // a snapshot that may have one of the paths has a lost directory
	unindexed  bool            // no index names some blob of the paths
	found      map[string]bool // the paths that were seen, without the leading slash
}

// newTrace follows all snapshots. It refuses a repository that lacks a file which is not known to be lost.
func (s Store) newTrace(ctx context.Context, paths []string, moves []Move) (*trace, error) {
	repo, err := s.Open(ctx, newView(s).shown())
	if err != nil {
		return nil, err
	}
	t := &trace{
		Store: s, repo: repo, paths: paths, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		uses: map[blobKey]use{}, found: map[string]bool{},
	}
	if t.present, err = listPacks(ctx, s.Files); err != nil {
		return nil, err
	}
	if err := t.requireFiles(); err != nil {
		return nil, err
	}
	if t.all, err = s.snapshots(ctx, repo); err != nil {
		return nil, err
	}

	goes := map[chunkstore.Name]bool{}
	for _, m := range moves {
		goes[m.from()] = true
	}
	t.incomplete = t.lacksSnapshots()
	for _, sn := range t.all {
		t.roots = append(t.roots, sn.Tree)
		if goes[sn.Name()] {
			continue
		}
		hole, err := t.walk(ctx, sn.Tree, needed)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", sn.Name(), err)
		}
		t.incomplete = t.incomplete || hole
		t.holes = t.holes || hole && mayHave(sn, paths)
	}
	for _, sn := range t.all {
		if !goes[sn.Name()] {
			continue
		}
		if err := t.walkAround(ctx, sn.Tree, "", relative(paths), removed); err != nil {
			return nil, fmt.Errorf("%s: %w", sn.Name(), err)
		}
	}
	if t.incomplete && s.destroys(paths) {
		err = t.walkOrphans(ctx)
	}
	return t, err
}

func listPacks(ctx context.Context, files repository.Files) (map[chunkstore.Name]bool, error) {
	present := map[chunkstore.Name]bool{}
	for e, err := range files.List(ctx, chunkstore.Pack) {
		if err != nil {
			return nil, err
		}
		present[e.Name] = true
	}
	return present, nil
}

func (t *trace) requireFiles() error {
	for _, u := range t.repo.Unreadable() {
		if u.Name.Kind == chunkstore.Index && !t.Lost[u.Name] {
			return fmt.Errorf("%s cannot be read, bring it back from another copy first: %w: %w", u.Name, prune.ErrUnsafe, u.Err)
		}
	}
	for l := range t.repo.Blobs() {
		if !t.present[l.Pack] && !t.Lost[l.Pack] && t.Stays(l.Pack) {
			return fmt.Errorf("%s is missing, bring it back from another copy first: %w", l.Pack, prune.ErrUnsafe)
		}
	}
	return nil
}

func (t *trace) lacksSnapshots() bool {
	for name := range t.Lost {
		if name.Kind == chunkstore.Snapshot {
			return true
		}
	}
	return t.Partial
}

// mayHave reports whether a snapshot may have one of the paths, by what it says of itself.
func mayHave(sn *repository.Snapshot, paths []string) bool {
	within := func(inner, outer string) bool {
		return strings.HasPrefix(inner+"/", strings.TrimSuffix(outer, "/")+"/")
	}
	for _, own := range sn.Paths {
		if slices.ContainsFunc(paths, func(p string) bool { return within(p, own) || within(own, p) }) {
			return true
		}
	}
	return len(sn.Paths) == 0
}

func (t *trace) key(typ repository.BlobType, id repository.ID) blobKey {
	var text [1 + len(id)]byte
	text[0] = byte(typ)
	copy(text[1:], id[:])
	return blobKey{maphash.Bytes(t.seeds[0], text[:]), maphash.Bytes(t.seeds[1], text[:])}
}

func (t *trace) useOf(b repository.PackedBlob) use { return t.uses[t.key(b.Type, b.ID)] }

// keeps reports whether a blob has to be in the repository after the plan.
func (t *trace) keeps(b repository.PackedBlob) bool {
	u := t.useOf(b)
	if u&(needed|remains) != 0 {
		return true
	}
	return t.incomplete && (u&removed == 0 || !t.destroys(t.paths))
}

// walk marks a directory and all below it. hole says that one of these directories is lost.
func (t *trace) walk(ctx context.Context, id repository.ID, as use) (hole bool, err error) {
	key := t.key(repository.TreeBlob, id)
	if u := t.uses[key]; u&(as|needed) != 0 {
		return u&holed != 0, nil
	}
	t.uses[key] |= as
	tree, err := t.loadTree(ctx, t.repo, id)
	if err != nil {
		return false, err
	}

	hole = tree == nil
	for i := 0; tree != nil && i < len(tree.Nodes); i++ {
		below, err := t.walkNode(ctx, &tree.Nodes[i], as)
		if err != nil {
			return false, err
		}
		hole = hole || below
	}
	if hole {
		t.uses[key] |= holed
	}
	return hole, nil
}

func (t *trace) walkNode(ctx context.Context, n *repository.Node, as use) (hole bool, err error) {
	for _, id := range n.Content {
		t.uses[t.key(repository.DataBlob, id)] |= as
		t.unindexed = t.unindexed || as == removed && len(t.Lost) > 0 && len(t.repo.Locate(repository.DataBlob, id)) == 0
	}
	if n.Subtree == nil {
		return false, nil
	}
	return t.walk(ctx, *n.Subtree, as)
}

// walkAround marks what lies at the paths below the directory dir as removed, and the rest as told.
func (t *trace) walkAround(ctx context.Context, id repository.ID, dir string, paths []string, rest use) error {
	own := onTheWay
	if rest == removed {
		own = removed
	}
	t.uses[t.key(repository.TreeBlob, id)] |= own
	tree, err := t.loadTree(ctx, t.repo, id)
	if err != nil || tree == nil {
		t.holes = true
		return err
	}

	below := byName(paths)
	for i := range tree.Nodes {
		n, hole := &tree.Nodes[i], false
		switch further, named := below[n.Name]; {
		case slices.Contains(further, ""):
			t.found[path.Join(dir, n.Name)] = true
			hole, err = t.walkNode(ctx, n, removed)
		case named && n.Subtree != nil:
			err = t.walkAround(ctx, *n.Subtree, path.Join(dir, n.Name), further, rest)
		default:
			_, err = t.walkNode(ctx, n, rest)
		}
		if err != nil {
			return err
		}
		t.holes = t.holes || hole
	}
	return nil
}

// walkOrphans follows the directories that no snapshot leads to, so that a lost snapshot keeps what it shares with the paths. Below
// the root of a lost snapshot, the paths can be found too.
func (t *trace) walkOrphans(ctx context.Context) error {
	var orphans []repository.ID
	for l := range t.repo.Blobs() {
		if l.Blob.Type == repository.TreeBlob && t.useOf(l.Blob) == 0 {
			orphans = append(orphans, l.Blob.ID)
		}
	}

	tops := relative(t.paths)
	for _, sn := range t.all {
		tops = append(tops, relative(sn.Paths)...)
	}
	top := byName(tops)
	foreign := func(n repository.Node) bool { return n.Subtree == nil || top[n.Name] == nil }
	for _, id := range orphans {
		tree, err := t.loadTree(ctx, t.repo, id)
		if err == nil && tree != nil && len(tree.Nodes) > 0 && !slices.ContainsFunc(tree.Nodes, foreign) {
			t.roots = append(t.roots, id)
			err = t.walkAround(ctx, id, "", relative(t.paths), orphaned)
		}
		if err != nil {
			return err
		}
	}

	for _, id := range orphans {
		if t.uses[t.key(repository.TreeBlob, id)] != 0 {
			continue
		}
		if _, err := t.walk(ctx, id, fragment); err != nil {
			return err
		}
	}
	return nil
}

// untraced returns the paths of which content may be in the packs that stay. A lost pack counts: it may turn up, or lie damaged somewhere.
func (t *trace) untraced(surplus map[chunkstore.Name]bool) []string {
	if !t.destroys(t.paths) {
		return nil
	}

	unexplained := false
	for l := range t.repo.Blobs() {
		u := t.useOf(l.Blob)
		if surplus[l.Pack] || u&needed != 0 || !t.present[l.Pack] && (!t.Lost[l.Pack] || u&removed == 0) {
			continue
		}
		if u&removed != 0 || !t.keeps(l.Blob) { // an orphan refers to it too, or its pack is damaged or lost and has to stay
			return t.paths
		}
		unexplained = unexplained || u&(orphaned|onTheWay) == 0
	}
	for name := range t.Lost {
		if t.unindexed && name.Kind == chunkstore.Pack && !t.repo.Indexed(name) {
			return t.paths
		}
	}
	for pack := range t.present {
		unexplained = unexplained || t.Stays(pack) && !t.repo.Indexed(pack) // its header is damaged
	}

	switch {
	case !unexplained:
		return nil
	case t.holes:
		return t.paths
	case t.lacksSnapshots():
		return slices.DeleteFunc(slices.Clone(t.paths), func(p string) bool { return t.found[strings.Trim(p, "/")] })
	}
	return nil
}
