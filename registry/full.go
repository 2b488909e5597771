package registry

import (
	"errors"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// patientFS keeps a full disk from Pebble, which panics when it cannot write its WAL or manifest: such a write waits for room.
type patientFS struct {
	vfs.FS
	dir  string // of the state; copies of it are made elsewhere, and may fail
	opts Options
}

func (p patientFS) Unwrap() vfs.FS { return p.FS }

// retry repeats an operation on a file while the disk is full. Pebble removes an incomplete table and begins it anew, which frees its space.
func (p patientFS) retry(name string, operation func() error) error {
	for {
		switch err := operation(); {
		case err == nil:
			return nil
		case !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT):
			return p.failed(name, err)
		case isTable(name):
			p.opts.AwaitRoom(err)
			return err
		default:
			p.opts.AwaitRoom(err)
		}
	}
}

func (p patientFS) failed(name string, err error) error {
	if err != nil && !isTable(name) && p.opts.Unwritable != nil {
		p.opts.Unwritable(err)
	}
	return err
}

func (p patientFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return p.open(name, func() (vfs.File, error) { return p.FS.Create(name, category) })
}

func (p patientFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return p.open(name, func() (vfs.File, error) { return p.FS.ReuseForWrite(old, name, category) })
}

// OpenDir covers the sync of the state's directory, at whose failure Pebble panics too.
func (p patientFS) OpenDir(name string) (vfs.File, error) {
	f, err := p.FS.OpenDir(name)
	if err != nil || filepath.Clean(name) != filepath.Clean(p.dir) {
		return f, err
	}
	return patientFile{f, name, p}, nil
}

func (p patientFS) open(name string, open func() (vfs.File, error)) (f vfs.File, err error) {
	if filepath.Dir(name) != filepath.Clean(p.dir) {
		return open()
	}
	if err := p.retry(name, func() error { f, err = open(); return err }); err != nil {
		return nil, err
	}
	return patientFile{f, name, p}, nil
}

type patientFile struct {
	vfs.File
	name string
	fs   patientFS
}

func (f patientFile) Write(b []byte) (written int, err error) {
	err = f.fs.retry(f.name, func() error {
		n, err := f.File.Write(b[written:])
		written += max(n, 0)
		return err
	})
	return written, err
}

// Preallocate leaves the last free space to other writers.
func (f patientFile) Preallocate(offset, length int64) error {
	if usage, err := f.fs.GetDiskUsage(f.fs.dir); err == nil && usage.AvailBytes < 2*uint64(length) {
		return nil
	}
	return f.File.Preallocate(offset, length)
}

// A sync that failed cannot be repeated: the system may have dropped the pages.
func (f patientFile) Sync() error     { return f.fs.failed(f.name, f.File.Sync()) }
func (f patientFile) SyncData() error { return f.fs.failed(f.name, f.File.SyncData()) }
