package storage

import (
	"context"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/repository"
)

// addedBlobBytes is the size of the blobs of a file that a [treeEdit] adds.
const addedBlobBytes = 1 << 20

// treeEdit says what a new snapshot has at one path of an earlier one. What is neither kept nor added is left out.
type treeEdit struct {
	keep    bool   // with all below it that is not dropped
	drop    bool   // although a directory above is kept
	content []byte // of a file that is added or replaced
	below   map[string]*treeEdit
}

// at returns the edit of a path below e, which it makes if there is none.
func (e *treeEdit) at(path string) *treeEdit {
	for name := range strings.SplitSeq(strings.Trim(path, "/"), "/") {
		if e.below == nil {
			e.below = map[string]*treeEdit{}
		}
		if e.below[name] == nil {
			e.below[name] = &treeEdit{}
		}
		e = e.below[name]
	}
	return e
}

// treeEditor stores edited directories.
type treeEditor struct {
	repo    *repository.Repository
	session *repository.Session
	at      time.Time // of what is added
}

// save returns nil if nothing is left of a directory. old is nil for a new one, and keep says whether entries without an edit stay.
func (w treeEditor) save(ctx context.Context, old *repository.ID, e *treeEdit, keep bool) (_ *repository.ID, err error) {
	tree := &repository.Tree{}
	if old != nil {
		if tree, err = w.repo.LoadTree(ctx, *old); err != nil {
			return nil, err
		}
	}

	nodes := slices.DeleteFunc(slices.Clone(tree.Nodes), func(n repository.Node) bool { return !keep || e.below[n.Name] != nil })
	for _, name := range slices.Sorted(maps.Keys(e.below)) {
		n, err := w.entry(ctx, name, tree.Find(name), e.below[name], keep)
		if err != nil {
			return nil, err
		}
		if n != nil {
			nodes = append(nodes, *n)
		}
	}
	if len(nodes) == 0 {
		return nil, nil
	}

	slices.SortFunc(nodes, func(a, b repository.Node) int { return strings.Compare(a.Name, b.Name) })
	id, err := w.session.SaveTree(ctx, &repository.Tree{Nodes: nodes})
	return &id, err
}

// entry returns what takes the place of a directory's entry. Either may be nil.
func (w treeEditor) entry(ctx context.Context, name string, old *repository.Node, e *treeEdit, keep bool) (_ *repository.Node, err error) {
	n := repository.Node{Name: name, Type: repository.TypeDir, Mode: fs.ModeDir | 0o755, ModTime: w.at, AccessTime: w.at, ChangeTime: w.at}
	switch {
	case e.drop:
		return nil, nil
	case e.content != nil:
		return &n, w.saveFile(ctx, &n, e.content)
	case len(e.below) == 0:
		return old, nil
	case old != nil:
		n = *old
	}

	if n.Subtree, err = w.save(ctx, n.Subtree, e, keep || e.keep); err != nil || n.Subtree == nil {
		return nil, err
	}
	return &n, nil
}

func (w treeEditor) saveFile(ctx context.Context, n *repository.Node, content []byte) error {
	n.Type, n.Mode, n.SizeBytes = repository.TypeFile, 0o644, uint64(len(content))
	for piece := range slices.Chunk(content, addedBlobBytes) {
		id, _, err := w.session.SaveBlob(ctx, repository.DataBlob, piece)
		if err != nil {
			return err
		}
		n.Content = append(n.Content, id)
	}
	return nil
}
