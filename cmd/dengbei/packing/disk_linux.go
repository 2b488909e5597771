package packing

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// syncFile leaves the work to syncAll, which takes a moment where a sync of each of 100,000 files takes minutes. FUSE does not
// pass that call on.
func syncFile(f *os.File) error {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &fs); err != nil || uint32(fs.Type) == unix.FUSE_SUPER_MAGIC {
		return f.Sync()
	}
	return nil
}

// syncAll has everything on the disk that f lies on.
func syncAll(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

func isFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }
