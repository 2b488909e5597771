package carrier

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"dengbei/replication/internal/durable"
)

// forget has the system drop what it remembers of a file. It is a hint: where it is not taken, a reading right after the writing may
// show memory instead of the medium.
func forget(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

// Room returns how many bytes are free on the medium that dir lies on. An error matching [errors.ErrUnsupported] says that this system
// does not tell.
func Room(dir string) (uint64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, fmt.Errorf("room on %s: %w", dir, err)
	}
	return s.Bavail * uint64(s.Bsize), nil
}

// syncTree syncs all files and names below a directory. One syncfs does that only on a local file system: FUSE, which LTFS and ntfs-3g
// use, does not pass the call on, and reports success.
func syncTree(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()

	var s unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &s); err != nil {
		return fmt.Errorf("sync %s: %w", dir, err)
	}
	switch uint32(s.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		return unix.Syncfs(int(f.Fd()))
	}
	return durable.SyncEach(dir)
}

// SameFileSystem reports whether two paths are known to be on one.
func SameFileSystem(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Stat(a, &x) == nil && unix.Stat(b, &y) == nil && x.Dev == y.Dev
}
