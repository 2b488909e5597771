package removal

import (
	"context"
	"fmt"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
)

// Remains reports whether destroying some paths again has something to take away: a snapshot that has one of them, a suspect pack with
// blobs that nothing needs, or an index entry of a pack that is gone. It writes nothing.
func Remains(ctx context.Context, s Store, paths []string, suspect func(pack chunkstore.Name) bool) (bool, error) {
	found, err := s.remains(ctx, paths, suspect)
	if err != nil {
		return false, fmt.Errorf("look for what is left of %d paths: %w", len(paths), err)
	}
	return found, nil
}

func (s Store) remains(ctx context.Context, paths []string, suspect func(chunkstore.Name) bool) (bool, error) {
	t, err := s.newTrace(ctx, paths, nil)
	if err != nil {
		return false, err
	}

	inSnapshot, err := t.hasPaths(ctx)
	return inSnapshot || t.hasSurplusPack(suspect) || len(t.stalePacks()) > 0, err
}

// hasPaths reports whether a snapshot has one of the paths.
func (t *trace) hasPaths(ctx context.Context) (found bool, _ error) {
	for _, sn := range t.all {
		err := t.visit(ctx, sn.Tree, "/", relative(t.paths), func(string, *repository.Node) error {
			found = true
			return nil
		})
		if err != nil {
			return false, err
		}
	}
	return found, nil
}

// Gone reports whether it is proven that nothing of some destroyed paths is left: no snapshot has them, and each pack, also a lost one,
// is known to have only blobs that a snapshot needs. It writes nothing.
func Gone(ctx context.Context, s Store, paths []string) (bool, error) {
	t, err := s.newTrace(ctx, paths, nil)
	if err != nil || t.incomplete {
		return false, err
	}
	if found, err := t.hasPaths(ctx); err != nil || found {
		return false, err
	}

	for l := range t.repo.Blobs() {
		if !t.wasRemoved(l.Pack) && t.useOf(l.Blob)&needed == 0 {
			return false, nil
		}
	}
	for _, names := range []map[chunkstore.Name]bool{t.present, t.Lost} {
		for name := range names {
			if name.Kind == chunkstore.Pack && !t.repo.Indexed(name) {
				return false, nil
			}
		}
	}
	return true, nil
}

// hasSurplusPack reports whether a pack that may have content of the paths can go. A lost one cannot while it has the only copy of a blob.
func (t *trace) hasSurplusPack(suspect func(chunkstore.Name) bool) bool {
	isSound := func(l repository.Location) bool { return t.present[l.Pack] && !t.Lost[l.Pack] }
	tainted, awaited := map[chunkstore.Name]bool{}, map[chunkstore.Name]bool{}

	for l := range t.repo.Blobs() {
		switch {
		case !t.present[l.Pack] && !t.Lost[l.Pack]:
		case !t.keeps(l.Blob):
			tainted[l.Pack] = tainted[l.Pack] || suspect(l.Pack) || t.useOf(l.Blob)&removed != 0
		case t.Lost[l.Pack] && !slices.ContainsFunc(t.repo.Locate(l.Blob.Type, l.Blob.ID), isSound):
			awaited[l.Pack] = true
		}
	}

	for pack, is := range tainted {
		if is && !awaited[pack] {
			return true
		}
	}
	return false
}
