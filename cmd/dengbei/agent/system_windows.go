package agent

import (
	"io/fs"
	"os"
	"syscall"
	"time"
)

// syncFlag opens a file so that it can be synced: Windows flushes only what is open for writing.
const syncFlag = os.O_RDWR

// changedAt returns when a file last changed. A copy keeps the time of modification of its original, and has a new time of creation.
func changedAt(info fs.FileInfo) time.Time {
	created := time.Unix(0, info.Sys().(*syscall.Win32FileAttributeData).CreationTime.Nanoseconds())
	if created.After(info.ModTime()) {
		return created
	}
	return info.ModTime()
}
