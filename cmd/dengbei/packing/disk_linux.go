package packing

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"dengbei/node/durable"
)

// syncFile leaves the work to syncAll if it can. That takes a moment where a sync of each of 100,000 files takes minutes.
func syncFile(f *os.File) error {
	if !durable.SyncfsSuffices(int(f.Fd())) {
		return f.Sync()
	}
	return nil
}

// syncAll has everything on the disk that f lies on.
func syncAll(f *os.File) error { return durable.Syncfs(int(f.Fd())) }

func isFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }
