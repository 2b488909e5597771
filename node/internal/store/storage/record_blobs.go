package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/registry/registrypb"
)

// EachBlob calls visit with the places of every blob that a restore of a record reads, and stops at the first error. It loads
// the snapshot and the trees, and no content.
func EachBlob(ctx context.Context, repo *repository.Repository, rec *registrypb.Record, visit func([]repository.Location) error) error {
	return blobWalk{repo: repo, visit: visit}.record(ctx, rec)
}

// EachTree is [EachBlob] for the trees alone.
func EachTree(ctx context.Context, repo *repository.Repository, rec *registrypb.Record, visit func([]repository.Location) error) error {
	return blobWalk{repo: repo, visit: visit, treesOnly: true}.record(ctx, rec)
}

type blobWalk struct {
	repo      *repository.Repository
	visit     func([]repository.Location) error
	treesOnly bool
}

func (w blobWalk) record(ctx context.Context, rec *registrypb.Record) error {
	id, err := digest.Parse(rec.GetSnapshot())
	if err != nil {
		return err
	}
	snapshot, err := w.repo.LoadSnapshot(ctx, id)
	if err != nil {
		return err
	}
	return w.tree(ctx, snapshot.Tree, strings.Split(rec.GetContent().GetPath(), "/"))
}

// tree follows path from a directory, and takes everything below its end.
func (w blobWalk) tree(ctx context.Context, id repository.ID, path []string) error {
	if err := w.blob(repository.TreeBlob, id); err != nil {
		return err
	}
	tree, err := w.repo.LoadTree(ctx, id)
	if err != nil {
		return err
	}

	if len(path) > 0 {
		next := tree.Find(path[0])
		if next == nil || next.Subtree == nil {
			return fmt.Errorf("directory %q: %w", path[0], repository.ErrNoBlob)
		}
		return w.tree(ctx, *next.Subtree, path[1:])
	}
	for _, node := range tree.Nodes {
		if node.Subtree != nil {
			if err := w.tree(ctx, *node.Subtree, nil); err != nil {
				return err
			}
		}
		if w.treesOnly {
			continue
		}
		for _, blob := range node.Content {
			if err := w.blob(repository.DataBlob, blob); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w blobWalk) blob(typ repository.BlobType, id repository.ID) error {
	places := w.repo.Locate(typ, id)
	if len(places) == 0 {
		return fmt.Errorf("%s blob %s: %w", typ, id, repository.ErrNoBlob)
	}
	return w.visit(places)
}

// Present returns nil if every file that a record needs is on this centre's disk and long enough, after fetching those that are not.
// It reads no content, so it costs far less than the delivery.
func (k *Repositories) Present(ctx context.Context, rec *registrypb.Record) error {
	own, err := k.Registered(ctx, rec.GetRepository())
	if err != nil {
		return err
	}

	sizes := map[chunkstore.Name]int64{}
	isHere := func(l repository.Location) bool {
		if _, known := sizes[l.Pack]; !known {
			sizes[l.Pack], _ = own.Files.Stat(l.Pack) // the repair names the cause
		}
		return int64(l.Blob.Offset)+int64(l.Blob.Length) <= sizes[l.Pack]
	}
	return EachBlob(ctx, own.Repo, rec, func(places []repository.Location) error {
		if slices.ContainsFunc(places, isHere) {
			return nil
		}

		var failed error
		for _, l := range places {
			delete(sizes, l.Pack)
			err := k.Healer.Heal(ctx, own.ID, l.Pack, fmt.Errorf("%s: %w", l.Pack, repository.ErrDamaged))
			if err == nil {
				return nil
			}
			failed = errors.Join(failed, err)
		}
		return failed
	})
}
