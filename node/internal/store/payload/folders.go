package payload

import (
	"context"
	"sync"
	"time"

	"dengbei/chunkstore/repository"
)

const (
	longFolder    = 32      // entries; a shorter one is read again at once
	maxKeptNodes  = 100_000 // about 40 MB
	foldersLinger = time.Minute
)

// Folders keeps the long folders of stored records while they are in use, so that opening a file costs the same in a record of any size.
// A folder's ID is the hash of its content, so none can be out of date. The zero Folders is ready, and safe for concurrent use.
type Folders struct {
	mu    sync.Mutex // guards the rest
	trees map[repository.ID]*repository.Tree
	nodes int
	idle  *time.Timer
}

// load returns a folder, which callers must not change.
func (f *Folders) load(ctx context.Context, repo *repository.Repository, id repository.ID) (*repository.Tree, error) {
	if tree := f.get(id); tree != nil {
		return tree, nil
	}

	tree, err := repo.LoadTree(ctx, id)
	if err == nil && len(tree.Nodes) >= longFolder {
		f.put(id, tree)
	}
	return tree, err
}

func (f *Folders) get(id repository.ID) *repository.Tree {
	f.mu.Lock()
	defer f.mu.Unlock()
	tree := f.trees[id]
	if tree != nil {
		f.idle.Reset(foldersLinger)
	}
	return tree
}

func (f *Folders) put(id repository.ID, tree *repository.Tree) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.trees == nil || f.nodes+len(tree.Nodes) > maxKeptNodes {
		f.trees, f.nodes = map[repository.ID]*repository.Tree{}, 0
	}
	f.trees[id], f.nodes = tree, f.nodes+len(tree.Nodes)

	if f.idle == nil {
		f.idle = time.AfterFunc(foldersLinger, f.forget)
	}
	f.idle.Reset(foldersLinger)
}

func (f *Folders) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.trees, f.nodes = nil, 0
}
