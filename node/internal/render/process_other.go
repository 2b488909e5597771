//go:build !linux

package render

import (
	"os"
	"os/exec"
)

func executable() (string, error) { return os.Executable() }

func isolate(*exec.Cmd) {}

func lowerPriority(*os.Process) {}

func killGroup(p *os.Process) {
	_ = p.Kill() // it may have ended already
}

// memoryOf is unknown outside Linux, where only the limits on image size and on the PDF engine's memory apply.
func memoryOf(int) int64 { return 0 }

func serverMemory() int64 { return 0 }
