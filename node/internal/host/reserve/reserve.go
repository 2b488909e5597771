// Package reserve holds back some disk space in a file, and gives it to the few writes that must succeed on a full disk.
package reserve

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
)

// Bytes is the size of a full reserve: about ten thousand entries of the audit log.
const Bytes = 4 << 20

// step is the least that is released at once.
const step = 64 << 10

// File is a reserve. Only its size matters, so no crash can damage it. It is safe for concurrent use.
type File struct {
	path string
	mu   sync.Mutex // held while the size changes, and while released space is used
}

// New returns the reserve at path. It holds nothing before [File.Fill].
func New(path string) *File { return &File{path: path} }

// Fill grows the reserve to its full size, as far as there is room.
func (r *File) Fill() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.grow(Bytes)
}

func (r *File) grow(size int64) error {
	f, err := os.OpenFile(r.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("reserve disk space: %w", err)
	}
	info, err := f.Stat()
	if err == nil && info.Size() < size {
		_, err = io.CopyN(f, rand.Reader, size-info.Size()) // a file system that compresses would allocate nothing for zeros
		err = errors.Join(err, f.Sync())
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("reserve disk space: %w", err)
	}
	return nil
}

// Use calls write. While that fails for lack of room, it releases space and calls it again, so a failed write must change nothing.
func (r *File) Use(write func() error) error { return r.use(0, write) }

// UseHalf is [File.Use] for writes that anybody can cause. It leaves half of the reserve untouched.
func (r *File) UseHalf(write func() error) error { return r.use(Bytes/2, write) }

func (r *File) use(keep int64, write func() error) error {
	err := write()
	if !isFull(err) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	info, statErr := os.Stat(r.path)
	if statErr != nil || info.Size() <= keep {
		return err
	}
	size := info.Size()
	for release := int64(step); size > keep && isFull(err); release *= 2 {
		size = max(keep, size-release)
		if failed := r.shrink(size); failed != nil {
			return errors.Join(err, failed)
		}
		err = write()
	}
	_ = r.grow(info.Size()) // takes back what the write left, before another writer does; it usually ends on the full disk
	return err
}

func (r *File) shrink(size int64) error {
	f, err := os.OpenFile(r.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Sync(), f.Close()) // some file systems reuse blocks only after the sync
}

func isFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// Release gives up the reserve but for keep bytes, and reports whether that has freed anything. [File.Fill] takes it back.
func (r *File) Release(keep int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	info, err := os.Stat(r.path)
	return err == nil && info.Size() > keep && r.shrink(keep) == nil
}
