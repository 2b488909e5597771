package process

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// DescendantsCPU returns the CPU time of the running processes below one, with that of their children that have ended. See proc_pid_stat(5).
func DescendantsCPU(pid int) (cpu time.Duration) {
	const parent, firstTime, times, tick = 1, 11, 4, 10 * time.Millisecond // fields after the program's name

	paths, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, path := range paths {
		stat, _ := os.ReadFile(path) // it may have ended
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if len(fields) < firstTime+times || fields[parent] != strconv.Itoa(pid) {
			continue
		}

		for _, field := range fields[firstTime:][:times] {
			ticks, _ := strconv.Atoi(field)
			cpu += time.Duration(ticks) * tick
		}
		child, _ := strconv.Atoi(filepath.Base(filepath.Dir(path))) // digits
		cpu += DescendantsCPU(child)
	}
	return cpu
}
