package node

import (
	"os"
	"runtime"
)

// KeepOutOfCores has Linux leave all memory of this process out of a core dump, whoever collects it: keys and records lie there. See core(5).
func KeepOutOfCores() error {
	if runtime.GOOS != "linux" {
		return nil
	}
	return os.WriteFile("/proc/self/coredump_filter", []byte("0"), 0)
}
