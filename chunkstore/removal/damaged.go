package removal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/prune"
	"dengbei/chunkstore/repository"
)

// pruneDamaged does the work of package prune in a repository that this refuses, and completes the plan.
func (s Store) pruneDamaged(ctx context.Context, paths []string, p *Plan) error {
	t, err := s.newTrace(ctx, paths, p.Moves)
	if err != nil {
		return err
	}
	p.Surplus = nil
	if len(paths) > 0 && len(p.Moves) == 0 && !t.incomplete && !s.Again {
		return nil // the paths are not here
	}

	surplus, err := t.selectPacks(ctx)
	if err != nil {
		return err
	}
	stale := t.stalePacks()
	if err := t.repack(ctx, surplus); err != nil {
		return err
	}
	p.Untraced = t.untraced(surplus)
	if err := t.reindex(ctx, surplus, stale); err != nil {
		return err
	}
	for _, m := range p.Moves {
		surplus[m.from()] = true
	}
	p.Surplus = slices.SortedFunc(maps.Keys(surplus), compareNames)
	return nil
}

func packName(id repository.ID) chunkstore.Name {
	return chunkstore.Name{Kind: chunkstore.Pack, ID: id.Digest()}
}

// eachIndex visits the index files that are there now and not lost.
func (t *trace) eachIndex(ctx context.Context, visit func(*repository.IndexFile) error) error {
	var names []chunkstore.Name
	for e, err := range t.Files.List(ctx, chunkstore.Index) {
		if err != nil {
			return err
		}
		names = append(names, e.Name)
	}
	for _, name := range names {
		if t.Lost[name] {
			continue
		}
		f, err := t.repo.LoadIndexFile(ctx, name)
		if err == nil {
			err = visit(f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// selectPacks returns the packs that hold too much of what is not kept.
func (t *trace) selectPacks(ctx context.Context) (map[chunkstore.Name]bool, error) {
	selected := map[chunkstore.Name]bool{}
	return selected, t.eachIndex(ctx, func(f *repository.IndexFile) error {
		for _, pack := range slices.Concat(f.Packs, f.PacksToDelete) {
			name := packName(pack.ID)
			if t.Lost[name] && !t.destroys(t.paths) || !t.Lost[name] && !t.present[name] {
				continue
			}

			var all, unused float64
			for _, b := range pack.Blobs {
				if all += float64(b.Length); !t.keeps(b) {
					unused += float64(b.Length)
				}
			}
			onlyWhole := t.MaxUnused.Unlimited || t.MaxUnused.Bytes > 0
			if unused > 0 && (unused == all || !onlyWhole && unused > all*t.MaxUnused.Percent/100) {
				selected[name] = true
			}
		}
		return nil
	})
}

// repack copies what is kept of the selected packs. A lost pack that does not give all of that is not selected any more.
func (t *trace) repack(ctx context.Context, selected map[chunkstore.Name]bool) (err error) {
	session := t.repo.NewSession()
	defer func() { err = errors.Join(err, session.Close()) }()

	copied := map[blobKey]bool{}
	readsElsewhere := func(l repository.Location) bool {
		if selected[l.Pack] || t.Lost[l.Pack] {
			return false
		}
		_, err := readEnvelope(ctx, t.repo, l)
		return err == nil
	}
	copyBlob := func(l repository.Location) error {
		key := t.key(l.Blob.Type, l.Blob.ID)
		if !t.keeps(l.Blob) || copied[key] || slices.ContainsFunc(t.repo.Locate(l.Blob.Type, l.Blob.ID), readsElsewhere) {
			return nil
		}
		env, err := readEnvelope(ctx, t.repo, l)
		if err == nil {
			copied[key] = true
			return session.SaveEnvelope(ctx, l.Blob, env)
		}

		content, err := t.repo.LoadBlob(ctx, l.Blob.Type, l.Blob.ID, nil) // tries the other packs, and heals
		if err == nil {
			copied[key] = true
			return session.SaveBlobAgain(ctx, l.Blob.Type, content)
		}
		if t.Lost[l.Pack] && ctx.Err() == nil && !chunkstore.Unreached(err) {
			delete(selected, l.Pack)
			return nil
		}
		return fmt.Errorf("repack %s: %w: %w", l.Pack, prune.ErrUnsafe, err)
	}

	err = t.eachIndex(ctx, func(f *repository.IndexFile) error {
		for _, pack := range slices.Concat(f.Packs, f.PacksToDelete) {
			name := packName(pack.ID)
			for i := 0; i < len(pack.Blobs) && selected[name]; i++ {
				if err := copyBlob(repository.Location{Pack: name, Blob: pack.Blobs[i]}); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return session.Flush(ctx)
}

// readEnvelope returns a blob as its pack has it, once that was verified.
func readEnvelope(ctx context.Context, repo *repository.Repository, l repository.Location) ([]byte, error) {
	env := make([]byte, l.Blob.Length)
	if err := repo.Files().ReadRange(ctx, l.Pack, int64(l.Blob.Offset), env); err != nil {
		return nil, err
	}
	_, err := repo.OpenEnvelope(slices.Clone(env), l.Blob)
	return env, err
}

// wasRemoved reports whether an earlier plan has taken a pack away. An index that another plan wrote meanwhile may still name it.
func (t *trace) wasRemoved(pack chunkstore.Name) bool {
	return !t.present[pack] && !t.Stays(pack) && !t.Lost[pack]
}

// stalePacks returns the removed packs that an index names, if other packs have all that is kept of them. After a loss these are only
// released ones: the other entries may still tell what a file that turns up belongs to. It must be called before any pack is written.
func (t *trace) stalePacks() map[chunkstore.Name]bool {
	stale, lossless := map[chunkstore.Name]bool{}, len(t.Lost) == 0 && !t.Partial

	var entries []repository.Location
	for l := range t.repo.Blobs() {
		if t.wasRemoved(l.Pack) && (lossless || t.Released[l.Pack]) {
			entries, stale[l.Pack] = append(entries, l), true
		}
	}
	present := func(l repository.Location) bool { return t.present[l.Pack] }
	for _, l := range entries {
		wanted := t.keeps(l.Blob)
		if t.Released[l.Pack] { // what nothing refers to went with it on purpose
			wanted = t.useOf(l.Blob)&needed != 0
		}
		if wanted && !slices.ContainsFunc(t.repo.Locate(l.Blob.Type, l.Blob.ID), present) {
			delete(stale, l.Pack)
		}
	}
	return stale
}

// reindex writes the index files that name a surplus or stale pack anew without it, and adds the old ones to the surplus.
func (t *trace) reindex(ctx context.Context, surplus, stale map[chunkstore.Name]bool) error {
	goes := func(pack repository.IndexedPack) bool { return surplus[packName(pack.ID)] || stale[packName(pack.ID)] }
	return t.eachIndex(ctx, func(f *repository.IndexFile) error {
		if !slices.ContainsFunc(f.Packs, goes) && !slices.ContainsFunc(f.PacksToDelete, goes) {
			return nil
		}
		surplus[f.Name] = true
		f.Packs, f.PacksToDelete = slices.DeleteFunc(f.Packs, goes), slices.DeleteFunc(f.PacksToDelete, goes)
		if len(f.Packs)+len(f.PacksToDelete) == 0 {
			return nil
		}
		_, err := t.repo.SaveIndexFile(ctx, f)
		return err
	})
}
