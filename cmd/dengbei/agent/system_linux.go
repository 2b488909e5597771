package agent

import (
	"io/fs"
	"os"
	"syscall"
	"time"
)

const syncFlag = os.O_RDONLY

// changedAt returns when a file last changed, by the system's clock: its time of modification is whatever a copy or a scanner has set.
func changedAt(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
}
