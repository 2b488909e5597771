package recipient

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// unpolled spares the four calls with which Go tries to poll each file that it opens. It means nothing to a regular file.
const unpolled = unix.O_NONBLOCK

// dropCache makes the next read of a synced file go to the medium.
func dropCache(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

// readAhead has the medium begin to read a file.
func readAhead(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_WILLNEED) }

// isMountPoint reports whether dir is the top of another file system than its parent.
func isMountPoint(dir string) bool {
	var own, parent unix.Stat_t
	abs, err := filepath.Abs(dir)
	return err == nil && unix.Stat(abs, &own) == nil && unix.Stat(filepath.Dir(abs), &parent) == nil && own.Dev != parent.Dev
}

var systemMediumErrors, systemSizeErrors []error
