package removal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/prune"
	"dengbei/chunkstore/repository"
)

// ErrNeeded is returned for a plan by which something would be lost, or would stay: the repository has changed since. Make it anew.
var ErrNeeded = errors.New("the repository has changed since the plan was made")

// Store is a repository whose writers the caller keeps away.
type Store struct {
	Files repository.Files
	// Open opens the repository in files, which show a part of Files.
	Open func(ctx context.Context, files repository.Files) (*repository.Repository, error)
	// Stays reports whether a file has to stay for now. What need not is removed with the plan, if the repository is as whole without it.
	Stays func(name chunkstore.Name) bool
	// MaxUnused is how much that nothing needs may remain in packs that stay. With any, some content of the paths may remain too.
	MaxUnused prune.Limit
	// Notes are put into their directories in each snapshot in which something is taken out below these.
	Notes []Note
	// Lost has the files of which no sound copy is left anywhere. The caller has seen that all others that stay are there.
	Lost map[chunkstore.Name]bool
	// Partial says that a snapshot is missing whose name is not known.
	Partial bool
	// Destroyed reports whether a path was destroyed while a snapshot that has it could not be rewritten. [Salvage] brings nothing of it
	// back. It may be nil.
	Destroyed func(path string) (bool, error)
	// Released has files that earlier plans have taken away. It matters only beside a loss, where a missing pack may be on its way back.
	Released map[chunkstore.Name]bool
	// Again says that the paths were taken out before. What no snapshot needs then goes even if none has the paths: it may be theirs.
	Again bool
}

// Move is a snapshot of which something was taken out.
type Move struct {
	From digest.Digest
	To   digest.Digest // has the rest; zero if nothing is left
}

func (m Move) from() chunkstore.Name { return chunkstore.Name{Kind: chunkstore.Snapshot, ID: m.From} }

// Plan says what counts once the paths are out of the repository.
type Plan struct {
	Moves   []Move            // in the order of their times; none if no snapshot has any of the paths
	Surplus []chunkstore.Name // that nothing needs then

	// Untraced has the paths of which content may stay, because lost files hide whose it is. A path that never existed can be among them.
	Untraced []string
}

// Rewrite takes paths, as they lie in snapshots ("/records/7"), out of all of them. Called again after it was stopped, it does the rest.
func Rewrite(ctx context.Context, s Store, paths []string) (*Plan, error) {
	if len(paths) == 0 {
		return &Plan{}, nil
	}
	p, err := s.plan(ctx, paths)
	if err != nil {
		return nil, fmt.Errorf("take %d paths out of a repository: %w", len(paths), err)
	}
	return p, nil
}

// Unused is [Rewrite] without paths: the surplus is what no snapshot needs, such as the files of a backup that failed. While it is not
// known what some snapshot needs, nothing is unused.
func Unused(ctx context.Context, s Store) (*Plan, error) {
	p, err := s.plan(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("find unused files: %w", err)
	}
	return p, nil
}

func (s Store) plan(ctx context.Context, paths []string) (*Plan, error) {
	files := newView(s)
	repo, err := s.Open(ctx, files.shown())
	if err != nil {
		return nil, err
	}
	if err := adopt(ctx, repo); err != nil {
		return nil, err
	}

	p := &Plan{}
	gap := false
	if p.Moves, gap, err = s.takeOut(ctx, repo, paths); err != nil {
		return nil, err
	}
	damaged := gap || s.Partial || len(s.Lost) > 0
	if len(paths) > 0 && len(p.Moves) == 0 && !damaged && !s.Again {
		return p, nil
	}

	if !damaged {
		for _, m := range p.Moves {
			files.hide(m.from())
		}
		_, err = prune.Run(ctx, repo, prune.Options{NoGrace: true, Repack: &prune.Repack{MaxUnused: s.MaxUnused}})
		if damaged = errors.Is(err, prune.ErrUnsafe); err != nil && !damaged {
			return nil, err
		}
		p.Surplus = files.surplus()
	}
	if damaged { // also without a loss: a file that has turned up again may refer to what was destroyed meanwhile
		if err := s.pruneDamaged(ctx, paths, p); err != nil {
			return nil, err
		}
	}
	if len(p.Surplus) == 0 {
		return p, nil
	}

	t, err := s.check(ctx, paths, p)
	if err != nil {
		return nil, err
	}
	return p, t.dropLeftovers(ctx, p)
}

// adopt indexes the packs that no index file names. If theirs is lost, they are anything but unused.
func adopt(ctx context.Context, repo *repository.Repository) (err error) {
	session := repo.NewSession()
	defer func() { err = errors.Join(err, session.Close()) }()
	if _, err := session.Adopt(ctx); err != nil {
		return err
	}
	return session.Flush(ctx)
}

// takeOut stores what is left of each snapshot that has one of the paths. gap says that a directory on the way to them is lost.
func (s Store) takeOut(ctx context.Context, repo *repository.Repository, paths []string) (moves []Move, gap bool, err error) {
	if len(paths) == 0 {
		return nil, false, nil
	}
	all, err := s.snapshots(ctx, repo)
	if err != nil {
		return nil, false, err
	}
	session := repo.NewSession()
	defer func() { err = errors.Join(err, session.Close()) }()
	if len(s.Lost) > 0 {
		session.Distrust() // the index lists the blobs of lost packs too
	}

	for _, sn := range all {
		c := s.newCutter(repo, session)
		left, changed, err := c.snapshot(ctx, sn, paths, s.Notes)
		if err != nil {
			return nil, false, fmt.Errorf("%s: %w", sn.Name(), err)
		}
		if gap = gap || c.gap; !changed {
			continue
		}
		m := Move{From: sn.ID}
		if left != nil {
			if m.To, err = replace(ctx, session, all, sn, *left, paths); err != nil {
				return nil, false, fmt.Errorf("%s: %w", sn.Name(), err)
			}
		}
		moves = append(moves, m)
	}
	return moves, gap, session.Flush(ctx)
}

// snapshots returns all snapshots but the lost ones. What another one needs that cannot be read is not known, so that is an error.
func (s Store) snapshots(ctx context.Context, repo *repository.Repository) ([]*repository.Snapshot, error) {
	all, unreadable, err := repo.Snapshots(ctx)
	for _, u := range unreadable {
		if !s.Lost[u.Name] {
			return nil, fmt.Errorf("%s cannot be read, bring it back from another copy first: %w: %w", u.Name, prune.ErrUnsafe, u.Err)
		}
	}
	return all, err
}

// loadTree returns nil for a tree that is lost: every pack that has it is lost or was released, if there is any.
func (s Store) loadTree(ctx context.Context, repo *repository.Repository, id repository.ID) (*repository.Tree, error) {
	t, err := repo.LoadTree(ctx, id)
	if err == nil || ctx.Err() != nil || chunkstore.Unreached(err) {
		return t, err
	}
	expected := func(l repository.Location) bool { return s.Stays(l.Pack) && !s.Lost[l.Pack] }
	if slices.ContainsFunc(repo.Locate(repository.TreeBlob, id), expected) {
		return nil, fmt.Errorf("%w: %w", prune.ErrUnsafe, err)
	}
	return nil, nil
}

// destroys reports whether nothing of the paths may remain. Any other removal only gives back space, and never at the cost of what a lost
// snapshot may need.
func (s Store) destroys(paths []string) bool { return len(paths) > 0 && s.MaxUnused == prune.Limit{} }

func relative(paths []string) []string {
	out := make([]string, len(paths))
	for i, p := range paths {
		out[i] = strings.Trim(p, "/")
	}
	return out
}

// byName groups paths by their first element. An empty rest stands for that element itself.
func byName(paths []string) map[string][]string {
	below := map[string][]string{}
	for _, p := range paths {
		name, rest, _ := strings.Cut(p, "/")
		below[name] = append(below[name], rest)
	}
	return below
}

// cutter takes paths out of one snapshot.
type cutter struct {
	load    func(context.Context, repository.ID) (*repository.Tree, error) // gives nil for a lost tree
	session *repository.Session

	gap   bool            // a directory on the way is lost
	saved []repository.ID // the new directories
}

func (s Store) newCutter(repo *repository.Repository, session *repository.Session) *cutter {
	load := func(ctx context.Context, id repository.ID) (*repository.Tree, error) {
		return s.loadTree(ctx, repo, id)
	}
	return &cutter{load: load, session: session}
}

// snapshot is [cutter.without] for a root. A snapshot that says it has only these paths goes even if its directories are lost.
func (c *cutter) snapshot(ctx context.Context, sn *repository.Snapshot, paths []string, notes []Note) (left *repository.ID, changed bool, err error) {
	left, changed, err = c.without(ctx, sn.Tree, relative(paths), notes)
	stays := func(p string) bool { return !slices.Contains(paths, p) }
	if c.gap && len(sn.Paths) > 0 && !slices.ContainsFunc(sn.Paths, stays) {
		return nil, true, err
	}
	return left, changed, err
}

// without stores a directory again without what lies at some paths below it, and returns it; nil if nothing is left.
func (c *cutter) without(ctx context.Context, id repository.ID, paths []string, notes []Note) (left *repository.ID, changed bool, err error) {
	t, err := c.load(ctx, id)
	if err != nil {
		return nil, false, err
	}
	if t == nil {
		c.gap = true
		return &id, false, nil
	}
	below := byName(paths)
	var kept []repository.Node
	for _, n := range t.Nodes {
		rest, named := below[n.Name]
		if named && slices.Contains(rest, "") {
			changed = true
			continue
		}
		if named && n.Subtree != nil {
			sub, less, err := c.without(ctx, *n.Subtree, rest, notesBelow(notes, n.Name))
			if err != nil {
				return nil, false, err
			}
			if changed = changed || less; less && sub == nil {
				continue
			}
			n.Subtree = sub
		}
		kept = append(kept, n)
	}
	if !changed {
		return &id, false, nil
	}
	if kept, err = withNotes(ctx, c.session, kept, notes); err != nil {
		return nil, false, err
	}
	if len(kept) == 0 {
		return nil, true, nil
	}
	out, err := c.session.SaveTree(ctx, &repository.Tree{Nodes: kept})
	c.saved = append(c.saved, out)
	return &out, true, err
}

// replace stores a snapshot again with another tree, unless that was done before.
func replace(ctx context.Context, session *repository.Session, all []*repository.Snapshot, sn *repository.Snapshot, tree repository.ID,
	paths []string) (digest.Digest, error) {
	next := *sn
	next.Tree, next.Parent = tree, nil
	next.Paths = slices.DeleteFunc(slices.Clone(sn.Paths), func(p string) bool { return slices.Contains(paths, p) })
	if next.Original == nil { // as stock restic names what it rewrites
		original := repository.IDOf(sn.ID)
		next.Original = &original
	}
	for _, other := range all {
		if other.Original != nil && *other.Original == *next.Original && other.Tree == tree && other.Time.Equal(sn.Time) {
			return other.ID, nil
		}
	}
	name, err := session.SaveSnapshot(ctx, &next)
	return name.ID, err
}
