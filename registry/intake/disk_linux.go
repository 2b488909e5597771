package intake

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// openBeneath opens a file below dir, by a path without symbolic links.
func openBeneath(dir, name string, flag int, perm os.FileMode) (*os.File, error) {
	how := unix.OpenHow{Flags: uint64(flag | unix.O_CLOEXEC | unix.O_LARGEFILE), Mode: uint64(perm), Resolve: unix.RESOLVE_NO_SYMLINKS}
	path := dir + "/" + name
	if dir != "" && filepath.IsLocal(name) { // without any link on the way, such a name cannot lead out
		if fd, err := unix.Openat2(unix.AT_FDCWD, path, &how); err == nil {
			return os.NewFile(uintptr(fd), path), nil
		}
	}
	top, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(top)
	how.Resolve |= unix.RESOLVE_BENEATH
	fd, err := unix.Openat2(top, name, &how)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil
}

// setTimes is [SetModTime] for an open file. It fails before Linux 5.8.
func setTimes(f *os.File, t time.Time) error {
	ts, err := unix.TimeToTimespec(t)
	if err != nil {
		return err
	}
	return unix.UtimesNanoAt(int(f.Fd()), "", []unix.Timespec{ts, ts}, unix.AT_EMPTY_PATH)
}

// dropCache makes the next read of f come from the disk instead of from memory. It is advice: on failure the read is
// only less of a proof.
func dropCache(f *os.File) {
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
}

// dropCacheOf is [dropCache] for the bytes from one offset up to another.
func dropCacheOf(f *os.File, from, to int64) {
	_ = unix.Fadvise(int(f.Fd()), from, to-from, unix.FADV_DONTNEED)
}

// lockFile takes an exclusive lock that ends with the process, or returns ErrBusy.
func lockFile(f *os.File) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return fmt.Errorf("%w: another process has it open", ErrBusy)
	}
	return err
}
