package repository

import (
	"context"
	"fmt"
	"slices"
)

// The sizes of tree blobs that FindNode caches. Smaller ones decode quickly.
const minCachedTreeBytes, maxCachedTreeBytes = 4 << 10, 4 << 20

type decodedTree struct {
	id ID
	*Tree
}

// FindNode returns an entry of a directory, or nil. The last large directory stays decoded, because the records of a snapshot are looked up
// one by one. Its blob is still read and verified each time, so that damage shows.
func (r *Repository) FindNode(ctx context.Context, tree ID, name string) (*Node, error) {
	b, err := r.LoadBlob(ctx, TreeBlob, tree, nil)
	if err != nil {
		return nil, err
	}
	t := r.lastLargeTree.Load()
	if t == nil || t.id != tree {
		t = &decodedTree{id: tree}
		if t.Tree, err = DecodeTree(b); err != nil {
			return nil, fmt.Errorf("tree %s: %w", tree, err)
		}
		if len(b) >= minCachedTreeBytes && len(b) <= maxCachedTreeBytes {
			r.lastLargeTree.Store(t)
		}
	}
	found := t.Find(name)
	if found == nil {
		return nil, nil
	}
	n := *found
	n.Content, n.Xattrs = slices.Clone(n.Content), slices.Clone(n.Xattrs)
	if n.Subtree != nil {
		n.Subtree = new(*n.Subtree)
	}
	return &n, nil
}
