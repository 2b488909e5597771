package recipient

import (
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// unpolled spares the four calls with which Go tries to poll each file that it opens. It means nothing to a regular file.
const unpolled = unix.O_NONBLOCK

// dropCache makes the next read of a synced file go to the medium.
func dropCache(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

// readAhead has the medium begin to read a file.
func readAhead(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_WILLNEED) }

// syncAll syncs the file system of f, if that is known to be as good as a sync of each file. On FUSE and network shares it is not.
func syncAll(f *os.File) (synced bool, err error) {
	var fs unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &fs) != nil ||
		!slices.Contains([]uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC}, uint32(fs.Type)) {
		return false, nil
	}
	return true, os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}

// isMountPoint reports whether dir is the top of another file system than its parent.
func isMountPoint(dir string) bool {
	var own, parent unix.Stat_t
	abs, err := filepath.Abs(dir)
	return err == nil && unix.Stat(abs, &own) == nil && unix.Stat(filepath.Dir(abs), &parent) == nil && own.Dev != parent.Dev
}

var systemMediumErrors, systemSizeErrors []error
