package repository

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"dengbei/chunkstore"
)

// fullFiles stores nothing while it is full.
type fullFiles struct {
	Files
	full atomic.Bool
}

func (f *fullFiles) Put(ctx context.Context, name chunkstore.Name, r io.Reader) (int64, error) {
	if f.full.Load() {
		return 0, chunkstore.ErrFull
	}
	return f.Files.Put(ctx, name, r)
}

func TestLockOnAFullDisk(t *testing.T) {
	for _, tt := range []struct {
		name      string
		meanwhile func(t *testing.T, other *Repository, files Files)
		want      error
	}{
		{"nobody else comes", func(*testing.T, *Repository, Files) {}, nil},
		{"another process locks", func(t *testing.T, _ *Repository, files Files) {
			r, err := Open(t.Context(), files, password, Options{Lock: LockOptions{Mode: SharedLock}})
			must(t, err)
			t.Cleanup(func() { must(t, r.Lock().Close()) })
		}, ErrLockLost},
		{"a backup comes and goes", func(t *testing.T, other *Repository, _ Files) {
			_, err := other.saveUnpacked(t.Context(), chunkstore.Snapshot, []byte(`{"new":1}`))
			must(t, err)
		}, ErrLockLost},
	} {
		t.Run(tt.name, func(t *testing.T) {
			other, files := newRepo(t, Options{})
			e, err := other.saveUnpacked(t.Context(), chunkstore.Snapshot, []byte("{}"))
			must(t, err)
			disk := &fullFiles{Files: files}
			disk.full.Store(true)
			if _, err := Open(t.Context(), disk, password, Options{Lock: LockOptions{Mode: ExclusiveLock}}); !errors.Is(err, chunkstore.ErrFull) {
				t.Fatalf("Open without MakesRoom = %v; want ErrFull", err)
			}
			r, err := Open(t.Context(), disk, password, Options{Lock: LockOptions{Mode: ExclusiveLock, MakesRoom: true}})
			must(t, err)
			defer func() { must(t, r.Lock().Close()) }()
			tt.meanwhile(t, other, files)
			err = r.Files().Remove(t.Context(), e.Name)
			if _, gone := files.Stat(e.Name); !errors.Is(err, tt.want) || (gone != nil) != (tt.want == nil) {
				t.Fatalf("Remove = %v, and the file: %v; want %v", err, gone, tt.want)
			}
			if tt.want != nil {
				return
			}
			disk.full.Store(false)
			must(t, r.Files().Remove(t.Context(), e.Name))
			if locks, _, err := other.Locks(t.Context()); err != nil || len(locks) != 1 || !locks[0].Exclusive {
				t.Errorf("once there is room the locks are %v, %v; want an exclusive one", locks, err)
			}
		})
	}
}
