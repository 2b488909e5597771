package removal

import (
	"context"
	"fmt"
	"path"
	"slices"

	"dengbei/chunkstore/repository"
)

// Hidden returns those of others that may lose data if paths are destroyed: one of their directories is lost, so nobody knows which blobs
// they share with the paths. It returns none if no snapshot or orphaned root has any of the paths. It changes no snapshot.
func Hidden(ctx context.Context, s Store, paths, others []string) ([]string, error) {
	if len(others) == 0 || !s.destroys(paths) {
		return nil, nil
	}
	hidden, err := s.hidden(ctx, paths, others)
	if err != nil {
		return nil, fmt.Errorf("trace %d damaged paths: %w", len(others), err)
	}
	return hidden, nil
}

func (s Store) hidden(ctx context.Context, paths, others []string) ([]string, error) {
	repo, err := s.Open(ctx, newView(s).shown())
	if err != nil {
		return nil, err
	}
	if err := adopt(ctx, repo); err != nil {
		return nil, err
	}
	t, err := s.newTrace(ctx, paths, nil)
	if err != nil {
		return nil, err
	}

	affected, whole := false, map[string]bool{}
	for _, root := range t.roots {
		err := t.visit(ctx, root, "/", relative(paths), func(string, *repository.Node) error {
			affected = true
			return nil
		})
		if err != nil {
			return nil, err
		}

		err = t.visit(ctx, root, "/", relative(others), func(p string, n *repository.Node) error {
			hole, err := t.walkNode(ctx, n, 0)
			whole[p] = whole[p] || !hole
			return err
		})
		if err != nil {
			return nil, err
		}
	}

	// A snapshot of only these paths goes even if its directories are lost, but then no blob is traced to it.
	if !affected {
		return nil, nil
	}
	return slices.DeleteFunc(slices.Clone(others), func(p string) bool { return whole[path.Join("/", p)] }), nil
}

// visit calls found for each of the paths that the directory dir leads to.
func (t *trace) visit(ctx context.Context, id repository.ID, dir string, paths []string, found func(string, *repository.Node) error) error {
	tree, err := t.loadTree(ctx, t.repo, id)
	if err != nil || tree == nil {
		return err
	}

	below := byName(paths)
	for i := range tree.Nodes {
		n := &tree.Nodes[i]
		switch further, named := below[n.Name]; {
		case slices.Contains(further, ""):
			err = found(path.Join(dir, n.Name), n)
		case named && n.Subtree != nil:
			err = t.visit(ctx, *n.Subtree, path.Join(dir, n.Name), further, found)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
