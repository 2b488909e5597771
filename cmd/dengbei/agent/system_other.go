//go:build !linux && !windows

package agent

import (
	"io/fs"
	"os"
	"time"
)

const syncFlag = os.O_RDONLY

// changedAt returns when a file was last modified.
func changedAt(info fs.FileInfo) time.Time { return info.ModTime() }
