package agent

import (
	"io/fs"
	"os"
	"os/exec"
	"syscall"
	"time"
)

const syncFlag = os.O_RDONLY

// changedAt returns when a file last changed, by the system's clock: its time of modification is whatever a copy or a scanner has set.
func changedAt(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
}

// runAsGroup runs cmd, and has the end of its context kill its whole process group.
func runAsGroup(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd.Run()
}
