package space

import (
	"fmt"
	"math"

	"golang.org/x/sys/unix"
)

// Free returns how much can still be written to the file system that path lies on.
func Free(path string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0, fmt.Errorf("free space at %s: %w", path, err)
	}
	size := uint64(max(st.Bsize, 1))
	return int64(min(st.Bavail, math.MaxInt64/size) * size), nil
}
