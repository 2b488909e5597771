package render

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// executable is the running program, even after an upgrade has replaced its file.
func executable() (string, error) { return "/proc/self/exe", nil }

// isolate gives the worker and the programs that it runs a process group, and ends it when the node dies.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

func killGroup(p *os.Process) {
	_ = syscall.Kill(-p.Pid, syscall.SIGKILL) // it may have ended already
}

// lowerPriority gives all threads of a worker, and the programs that it starts, the lowest priority.
func lowerPriority(p *os.Process) {
	_ = syscall.Setpriority(syscall.PRIO_PGRP, p.Pid, 19) // where that is forbidden, it still yields between pages
}

// memoryOf returns the resident memory of a process that is not backed by files, or 0 if it is unknown. See proc_pid_statm(5).
//
// It is polled, because a resource limit does not hold for Go: the runtime reserves its heap beforehand.
func memoryOf(pid int) int64 {
	var size, resident, shared int64
	if statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)); err == nil {
		_, _ = fmt.Sscan(string(statm), &size, &resident, &shared)
	}
	return (resident - shared) * int64(os.Getpagesize())
}

// serverMemory returns the memory of the machine or container, or 0 if it is unknown.
func serverMemory() int64 {
	var system syscall.Sysinfo_t
	_ = syscall.Sysinfo(&system)
	total := int64(system.Totalram) * int64(system.Unit)

	for _, file := range []string{"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"} {
		var limit int64
		text, _ := os.ReadFile(file)
		if _, err := fmt.Sscan(string(text), &limit); err == nil {
			total = min(total, limit)
		}
	}
	return total
}
