package removal

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
)

// Salvage copies the blobs that the snapshots need, and that no pack which stays has, out of the files that need not stay, such as those
// from before a rewrite. It follows only the snapshots that stay, so nothing comes back that was taken out of them. It returns the new
// packs and index files, from which it has read each of these blobs, and removes nothing.
func Salvage(ctx context.Context, s Store) ([]chunkstore.Name, error) {
	names, err := s.salvage(ctx)
	if err != nil {
		return nil, fmt.Errorf("salvage blobs from replaced files: %w", err)
	}
	return names, nil
}

type blobName struct {
	typ repository.BlobType
	id  repository.ID
}

// salvager is one run of [Salvage].
type salvager struct {
	Store
	repo    *repository.Repository // of the files that stay, and the new ones
	all     *repository.Repository // of all files
	session *repository.Session
	present map[chunkstore.Name]bool           // packs that stay
	spare   map[blobName][]repository.Location // in the other packs
	old     []*repository.Snapshot             // that need not stay
	seen    map[repository.ID]bool             // trees
	saved   map[blobName]bool
}

func (s Store) salvage(ctx context.Context) (names []chunkstore.Name, err error) {
	v := &salvager{Store: s, present: map[chunkstore.Name]bool{}, spare: map[blobName][]repository.Location{}, seen: map[repository.ID]bool{}, saved: map[blobName]bool{}}
	if v.all, err = s.Open(ctx, newView(s)); err != nil {
		return nil, err
	}
	others, err := v.survey(ctx)
	if err != nil || len(v.spare) == 0 {
		return nil, err
	}
	if v.repo, err = s.Open(ctx, newView(s, others...)); err != nil {
		return nil, err
	}

	v.session = v.repo.NewSession()
	defer func() { err = errors.Join(err, v.session.Close()) }()
	v.session.Distrust() // the index lists the blobs of missing packs too
	if _, err := v.session.Adopt(ctx); err != nil {
		return nil, err
	}
	snapshots, _, err := v.repo.Snapshots(ctx) // what an unreadable one needs is not known
	if err != nil {
		return nil, err
	}
	for _, sn := range snapshots {
		if err := v.cutAgain(ctx, sn); err != nil {
			return nil, fmt.Errorf("%s: %w", sn.Name(), err)
		}
		if err := v.walk(ctx, sn.Tree, ""); err != nil {
			return nil, fmt.Errorf("%s: %w", sn.Name(), err)
		}
	}
	if err := v.session.Flush(ctx); err != nil {
		return nil, err
	}

	for b := range v.saved {
		if _, err := v.repo.LoadBlob(ctx, b.typ, b.id, nil); err != nil {
			return nil, err
		}
	}
	for _, e := range v.session.Added() {
		if !s.Stays(e.Name) { // else it was adopted
			names = append(names, e.Name)
		}
	}
	return names, nil
}

// survey reads what the files that need not stay have, and returns their names.
func (v *salvager) survey(ctx context.Context) (others []chunkstore.Name, _ error) {
	for _, kind := range []chunkstore.Kind{chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot} {
		for e, err := range v.Files.List(ctx, kind) {
			if err != nil {
				return nil, err
			}
			if v.Stays(e.Name) {
				v.present[e.Name] = true
				continue
			}
			others = append(others, e.Name)
			if err := v.enter(ctx, e); isFatal(ctx, err) {
				return nil, err
			}
		}
	}
	return others, nil
}

// isFatal reports whether an error says nothing about the file that was read.
func isFatal(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || chunkstore.Unreached(err))
}

func (v *salvager) enter(ctx context.Context, e chunkstore.Entry) error {
	switch e.Name.Kind {
	case chunkstore.Snapshot:
		sn, err := v.all.LoadSnapshot(ctx, e.Name.ID)
		if err == nil {
			v.old = append(v.old, sn)
		}
		return err
	case chunkstore.Pack:
		blobs, err := v.all.PackHeader(ctx, e.Name, e.SizeBytes)
		for _, b := range blobs {
			name := blobName{b.Type, b.ID}
			v.spare[name] = append(v.spare[name], repository.Location{Pack: e.Name, Blob: b})
		}
		return err
	}
	return nil
}

// has reports whether a blob was saved, or lies in a pack that stays. One in a lost pack has to be read.
func (v *salvager) has(ctx context.Context, b blobName) bool {
	return v.saved[b] || slices.ContainsFunc(v.repo.Locate(b.typ, b.id), func(l repository.Location) bool {
		if !v.Lost[l.Pack] {
			return v.present[l.Pack]
		}
		_, err := readEnvelope(ctx, v.repo, l)
		return err == nil
	})
}

// readSpare returns a blob of the packs that need not stay, and its envelope; nil if none has it sound.
func (v *salvager) readSpare(ctx context.Context, b blobName) (repository.PackedBlob, []byte, error) {
	for _, l := range v.spare[b] {
		if env, err := readEnvelope(ctx, v.all, l); err == nil || isFatal(ctx, err) {
			return l.Blob, env, err
		}
	}
	return repository.PackedBlob{}, nil, nil
}

func (v *salvager) save(ctx context.Context, b blobName) error {
	if len(v.spare[b]) == 0 || v.has(ctx, b) {
		return nil
	}
	blob, env, err := v.readSpare(ctx, b)
	if err != nil || env == nil {
		return err
	}
	v.saved[b] = true
	return v.session.SaveEnvelope(ctx, blob, env)
}

// load returns a tree from any pack, nil if none has it.
func (v *salvager) load(ctx context.Context, id repository.ID) (*repository.Tree, error) {
	if t, err := v.repo.LoadTree(ctx, id); err == nil || isFatal(ctx, err) {
		return t, err
	}
	blob, env, err := v.readSpare(ctx, blobName{repository.TreeBlob, id})
	if err != nil || env == nil {
		return nil, err
	}
	content, err := v.all.DecodeBlob(nil, env, blob)
	if err != nil {
		return nil, err
	}
	return repository.DecodeTree(content)
}

func (v *salvager) walk(ctx context.Context, id repository.ID, dir string) error {
	if v.seen[id] {
		return nil
	}
	v.seen[id] = true
	if err := v.save(ctx, blobName{repository.TreeBlob, id}); err != nil {
		return err
	}
	t, err := v.load(ctx, id)
	if err != nil || t == nil {
		return err
	}

	for _, n := range t.Nodes {
		path := dir + "/" + n.Name
		if v.Destroyed != nil {
			if destroyed, err := v.Destroyed(path); err != nil {
				return err
			} else if destroyed {
				continue
			}
		}

		for _, id := range n.Content {
			if err := v.save(ctx, blobName{repository.DataBlob, id}); err != nil {
				return err
			}
		}
		if n.Subtree != nil {
			if err := v.walk(ctx, *n.Subtree, path); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutAgain writes the lost root of a rewritten snapshot anew from an earlier form of it. No old pack has that root, but taking out the
// same paths gives the same trees.
func (v *salvager) cutAgain(ctx context.Context, sn *repository.Snapshot) error {
	if sn.Original == nil {
		return nil
	}
	if root, err := v.load(ctx, sn.Tree); err != nil || root != nil {
		return err
	}
	dry := v.repo.NewDrySession()
	defer dry.Close()

	for _, old := range v.old {
		if repository.IDOf(old.ID) != *sn.Original && (old.Original == nil || *old.Original != *sn.Original) {
			continue
		}
		paths := relative(slices.DeleteFunc(slices.Clone(old.Paths), func(p string) bool { return slices.Contains(sn.Paths, p) }))
		left, _, err := (&cutter{load: v.load, session: dry}).without(ctx, old.Tree, paths, nil)
		if err != nil {
			return err
		}
		if left == nil || *left != sn.Tree {
			continue
		}

		c := &cutter{load: v.load, session: v.session}
		if _, _, err := c.without(ctx, old.Tree, paths, nil); err != nil {
			return err
		}
		for _, id := range c.saved {
			v.saved[blobName{repository.TreeBlob, id}] = true
		}
		return v.session.Flush(ctx)
	}
	return nil
}
