package scantext

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// syncTree syncs the whole file system: a sync for each of a million files would take hours.
func syncTree(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd()))), f.Close())
}
