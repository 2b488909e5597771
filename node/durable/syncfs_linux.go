package durable

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// SyncfsSuffices reports whether syncfs reaches the disk that fd lies on, and reports failed writes. If not, each file needs its own sync.
func SyncfsSuffices(fd int) bool {
	var system unix.Utsname
	var fs unix.Statfs_t
	if unix.Uname(&system) != nil || unix.Fstatfs(fd, &fs) != nil {
		return false
	}
	return syncfsSuffices(unix.ByteSliceToString(system.Release[:]), uint32(fs.Type))
}

func syncfsSuffices(release string, fileSystem uint32) bool {
	// Before Linux 5.8 syncfs succeeds whatever became of the writes. Probing another call of 5.8 would not tell: vendors backport them singly.
	var major, minor int
	if _, err := fmt.Sscanf(release, "%d.%d", &major, &minor); err != nil || major < 5 || major == 5 && minor < 8 {
		return false
	}

	// FUSE, which LTFS and ntfs-3g use, does not pass the call on, and a network file system need not.
	switch fileSystem {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		return true
	}
	return false
}

// TrySyncfs syncs the file system of dir if that [SyncfsSuffices]. Otherwise it returns [errors.ErrUnsupported], and the caller syncs each file.
func TrySyncfs(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()

	if !SyncfsSuffices(int(f.Fd())) {
		return errors.ErrUnsupported
	}
	return Syncfs(int(f.Fd()))
}

// Syncfs syncs the file system of fd. Unless that [SyncfsSuffices], it serves only for names and attributes, and the caller has synced each file.
func Syncfs(fd int) error {
	if err := unix.Syncfs(fd); err != nil {
		return os.NewSyscallError("syncfs", err)
	}

	// An older syncfs is also silent about a journal that has failed, and fsync is not.
	err := unix.Fsync(fd)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // network and FUSE file systems may have no way to sync a directory
	}
	return os.NewSyscallError("fsync", err)
}
