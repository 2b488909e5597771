//go:build !linux && !windows

package agent

import (
	"io/fs"
	"os"
	"os/exec"
	"time"
)

const syncFlag = os.O_RDONLY

// changedAt returns when a file was last modified.
func changedAt(info fs.FileInfo) time.Time { return info.ModTime() }

// runAsGroup runs cmd. Here only the program itself can be killed.
func runAsGroup(cmd *exec.Cmd) error { return cmd.Run() }
