package carrier

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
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

// SameFileSystem reports whether two paths are known to be on one.
func SameFileSystem(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Stat(a, &x) == nil && unix.Stat(b, &y) == nil && x.Dev == y.Dev
}
