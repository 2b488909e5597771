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

	inSnapshot := false
	for _, sn := range t.all {
		err := t.visit(ctx, sn.Tree, "/", relative(paths), func(string, *repository.Node) error {
			inSnapshot = true
			return nil
		})
		if err != nil {
			return false, err
		}
	}
	return inSnapshot || t.hasSurplusPack(suspect) || len(t.stalePacks()) > 0, nil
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
