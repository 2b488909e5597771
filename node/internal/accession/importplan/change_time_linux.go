package importplan

import (
	"io/fs"
	"syscall"
)

// changeNanos returns when a file was last written, renamed or given other times. Unlike its modification time, a copy cannot bring it along.
func changeNanos(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Ctim.Nano()
	}
	return info.ModTime().UnixNano()
}
