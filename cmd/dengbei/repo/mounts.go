package repo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/browse"
	"dengbei/chunkstore/pattern"
	"dengbei/chunkstore/repository"
)

// unmounted is a directory below a source on which a disk with files was mounted in the last snapshot, and is not now.
type unmounted struct {
	emptied
	below string // the path that the backup was given
}

// findUnmounted compares each source with its last whole snapshot. Other directories are emptied in ordinary work, so only mount points count.
func findUnmounted(ctx context.Context, repo *repository.Repository, o archive.Options) ([]unmounted, error) {
	if o.Select.OneFileSystem {
		return nil, nil
	}
	all, _, err := repo.Snapshots(ctx)
	if err != nil {
		return nil, err
	}

	var found []unmounted
	for _, root := range o.Roots {
		given := root.Source
		if !slices.Contains(o.Paths, given) { // the roots of "." are its entries
			given = filepath.Dir(given)
		}
		last := lastWhole(all, o, given)
		if root.Content != nil || last == nil {
			continue
		}
		was, err := browse.At(ctx, repo, last, root.Path)
		if err != nil || was.Node == nil { // damage is for check to report
			continue
		}

		parentDevice := was.Node.DeviceID
		if given != root.Source {
			parentDevice = deviceOf(given)
		}
		search := mountSearch{repo: repo, excludes: o.Select.Exclude}
		for _, dir := range search.gone(ctx, root.Source, was.Node, parentDevice) {
			found = append(found, unmounted{emptied{dir, last, true}, given})
		}
	}
	return found, ctx.Err()
}

// lastWhole returns the newest whole snapshot of a path before a backup, or nil.
func lastWhole(all []*repository.Snapshot, o archive.Options, path string) *repository.Snapshot {
	for _, sn := range slices.Backward(all) {
		if sn.Hostname == o.Host && !sn.Partial() && !sn.Time.After(o.Time) && slices.Contains(sn.Paths, path) {
			return sn
		}
	}
	return nil
}

type mountSearch struct {
	repo     *repository.Repository
	excludes []*pattern.Set
}

// gone returns the mount points at or below dir whose files are gone. was is what a snapshot has at dir.
func (s mountSearch) gone(ctx context.Context, dir string, was *repository.Node, parentDevice uint64) (found []string) {
	excluded := func(set *pattern.Set) bool { return set.Match(dir) }
	if was.Subtree == nil || ctx.Err() != nil || slices.ContainsFunc(s.excludes, excluded) {
		return nil
	}
	if was.DeviceID != parentDevice && isBare(dir) && treeHoldsFile(ctx, s.repo, *was.Subtree) {
		return []string{dir}
	}

	tree, err := s.repo.LoadTree(ctx, *was.Subtree)
	if err != nil {
		return nil
	}
	for i := range tree.Nodes {
		if n := &tree.Nodes[i]; n.Type == repository.TypeDir && n.CheckName() == nil {
			found = append(found, s.gone(ctx, filepath.Join(dir, n.Name), n, was.DeviceID)...)
		}
	}
	return found
}

// isBare reports a mount point without its disk. Desktops remove the directory too.
func isBare(dir string) bool {
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return true
	}
	return deviceOf(dir) == deviceOf(filepath.Dir(dir)) && holdsNoFile(dir)
}

// deviceOf returns 0 if it cannot be found out.
func deviceOf(path string) uint64 {
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		return 0
	}
	return uint64(st.Dev)
}

// setApartUnmounted has a backup name the entries of a source in place of the source, if a disk below it is away. The rest is still stored,
// but in another group for the retention rules, so that it pushes out no snapshot that has the disk.
func (r *commands) setApartUnmounted(o *archive.Options, all []unmounted, allowed bool) (result error) {
	for _, u := range all {
		r.warnOfEmptied(u.emptied)
		if allowed {
			continue
		}

		entries, err := os.ReadDir(u.below)
		if err != nil {
			return err
		}
		paths := without(o.Paths, u.below)
		for _, e := range entries {
			paths = append(paths, filepath.Join(u.below, e.Name()))
		}
		slices.Sort(paths)
		o.Paths = slices.Compact(paths)
		result = incomplete{fmt.Errorf("the disk at %s is not mounted, and was not backed up; if it was removed on purpose, give --allow-empty once", u.source)}
	}

	if result != nil {
		o.Paths = slices.DeleteFunc(o.Paths, func(path string) bool {
			return slices.ContainsFunc(all, func(u unmounted) bool { return strings.HasPrefix(path+"/", u.source+"/") })
		})
	}
	return result
}
