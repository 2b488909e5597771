package logstore

import (
	"errors"
	"os"
	"syscall"
)

// syncData does not wait for the time of the last change, which would take the file system's journal.
func syncData(f *os.File) error {
	for {
		if err := syscall.Fdatasync(int(f.Fd())); !errors.Is(err, syscall.EINTR) {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}
