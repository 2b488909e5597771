package repo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/browse"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/cmd/dengbei/term"
)

// nonEmpty fails in place of ending without a byte: a dump program that fails in a pipe prints nothing.
type nonEmpty struct {
	r    io.Reader
	some bool
}

func (e *nonEmpty) Read(b []byte) (int, error) {
	n, err := e.r.Read(b)
	if e.some = e.some || n > 0; !e.some && errors.Is(err, io.EOF) {
		err = errors.New("no data read, so no snapshot is saved")
	}
	return n, err
}

// emptied is a directory to back up that holds no file, and held some in an earlier snapshot.
type emptied struct {
	source string
	last   *repository.Snapshot // the newest with files
	sudden bool                 // no snapshot has found it empty since
}

func findEmptied(ctx context.Context, repo *repository.Repository, o archive.Options) ([]emptied, error) {
	roots := slices.DeleteFunc(slices.Clone(o.Roots), func(root archive.Root) bool { return root.Content != nil || !holdsNoFile(root.Source) })
	if len(roots) == 0 {
		return nil, nil
	}
	all, _, err := repo.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	var found []emptied
	for _, root := range roots {
		sudden := true
		for _, sn := range slices.Backward(all) {
			if sn.Hostname != o.Host || sn.Partial() || sn.Time.After(o.Time) || !slices.Contains(sn.Paths, root.Source) {
				continue
			}
			dir, err := browse.At(ctx, repo, sn, root.Path)
			if err != nil || dir.Tree.IsZero() { // damage is for check to report
				continue
			}
			if treeHoldsFile(ctx, repo, dir.Tree) {
				found = append(found, emptied{root.Source, sn, sudden})
				break
			}
			sudden = false
		}
	}
	return found, ctx.Err()
}

// holdsNoFile reports whether dir is a directory with only directories below it, as mount points are.
func holdsNoFile(dir string) bool {
	return filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			return fs.ErrExist
		}
		return err
	}) == nil
}

func treeHoldsFile(ctx context.Context, repo *repository.Repository, tree repository.ID) bool {
	return errors.Is(restore.Walk(ctx, repo, tree, func(_ string, n *repository.Node, _ error) error {
		if n.Type != repository.TypeDir {
			return fs.ErrExist
		}
		return nil
	}), fs.ErrExist)
}

// leaveOutEmptied takes the directories that are suddenly empty out of a backup. If they were stored so, each night's snapshot would count for
// the retention rules, and push out one that has the files. It warns of the others for as long as such a snapshot is kept.
func (r *commands) leaveOutEmptied(o *archive.Options, all []emptied, allowed bool) (result error) {
	for _, e := range all {
		r.warnOfEmptied(e)
		if !e.sudden || allowed {
			continue
		}

		o.Roots = slices.DeleteFunc(o.Roots, func(root archive.Root) bool { return root.Source == e.source })
		o.Paths = without(o.Paths, e.source)
		result = incomplete{fmt.Errorf("%s is suddenly empty, and was not backed up; if it was emptied on purpose, give --allow-empty once", e.source)}
	}
	return result
}

func (r *commands) warnOfEmptied(e emptied) {
	err := fmt.Errorf("holds no file, and held some in snapshot %s of %s: is its disk mounted?", browse.Short(e.last.ID), shownTime(e.last.Time))
	if r.JSON {
		errorEvent(r.Err, "archival", e.source, err)
	} else {
		r.Note("warning: %s %v", term.Safe(e.source), err)
	}
}
