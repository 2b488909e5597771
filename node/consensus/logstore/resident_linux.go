package logstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// releaseMapping takes the pages of a file's read-only mapping out of this process; they stay in the page cache. The file must not be
// unmapped meanwhile. raft-boltdb does not tell the address, so it is looked up.
func releaseMapping(path string) {
	path, errAbs := filepath.Abs(path)
	path, errLinks := filepath.EvalSymlinks(path)
	mappings, errRead := os.ReadFile("/proc/self/maps")
	if errors.Join(errAbs, errLinks, errRead) != nil {
		return // the kernel reclaims them when it needs to
	}
	for line := range strings.Lines(string(mappings)) {
		var from, to uintptr
		if _, name, _ := strings.Cut(line, "/"); "/"+name != path+"\n" {
			continue
		}
		if _, err := fmt.Sscanf(line, "%x-%x r--s", &from, &to); err == nil {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_DONTNEED)
		}
	}
}
