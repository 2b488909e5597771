package fournature

import (
	"os"

	"golang.org/x/sys/unix"
)

// readAhead has the system fetch the beginning of a file, and does not wait for it. It is advice: on failure reading only takes longer.
func readAhead(f *os.File, sizeBytes int64) {
	if raw, err := f.SyscallConn(); err == nil { // Fd would cost a call to the system
		_ = raw.Control(func(fd uintptr) { _ = unix.Fadvise(int(fd), 0, sizeBytes, unix.FADV_WILLNEED) })
	}
}
