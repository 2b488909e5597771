package submission

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// openBeneath is root.Open with one call to the system where that makes two for each folder on the way. dir is root itself, opened.
func openBeneath(root *os.Root, dir *os.File, name string) (*os.File, error) {
	fd, err := unix.Openat2(int(dir.Fd()), name, &unix.OpenHow{Flags: unix.O_RDONLY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS})
	if err != nil { // of an older kernel too
		return root.Open(name)
	}
	return os.NewFile(uintptr(fd), filepath.Join(root.Name(), name)), nil
}
