package repository

import (
	"context"
	"fmt"
	"io"

	"dengbei/chunkstore"
)

// version1Files is the files of a repository of format version 1, in which only locks are written and removed.
type version1Files struct{ Files }

func refuseVersion1(kind chunkstore.Kind) error {
	if kind == chunkstore.Lock {
		return nil
	}
	return fmt.Errorf(`%w: version 1 can only be read; upgrade it with "restic migrate upgrade_repo_v2", or copy its snapshots to a new repository`, ErrVersion)
}

// Put implements [Files].
func (f version1Files) Put(ctx context.Context, name chunkstore.Name, r io.Reader) (int64, error) {
	if err := refuseVersion1(name.Kind); err != nil {
		return 0, err
	}
	return f.Files.Put(ctx, name, r)
}

// Stage implements [Files].
func (f version1Files) Stage(kind chunkstore.Kind) (chunkstore.Staged, error) {
	if err := refuseVersion1(kind); err != nil {
		return nil, err
	}
	return f.Files.Stage(kind)
}

// Remove implements [Files].
func (f version1Files) Remove(ctx context.Context, name chunkstore.Name) error {
	if err := refuseVersion1(name.Kind); err != nil {
		return err
	}
	return f.Files.Remove(ctx, name)
}

// OpenRanges implements [RangeOpener].
func (f version1Files) OpenRanges(ctx context.Context, name chunkstore.Name) (chunkstore.RangeReader, error) {
	return OpenRanges(ctx, f.Files, name)
}
