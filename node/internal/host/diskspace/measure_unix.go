//go:build linux || darwin || freebsd

package diskspace

import (
	"fmt"
	"math"
	"syscall"
)

const (
	// minInodes is above zero because a failed write removes its files, so an exhausted disk usually has a few left.
	minInodes = 256

	fuseMagic = 0x65735546
)

func measure(path string) (Usage, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil {
		return Usage{}, fmt.Errorf("free space at %s: %w", path, err)
	}

	size := uint64(max(st.Bsize, 1))
	bytes := func(blocks uint64) int64 { return int64(min(blocks, math.MaxInt64/1024/size) * size) } // sums must not overflow
	used := bytes(st.Blocks - st.Bfree)

	// A file system without a limit reports no inodes at all, and a FUSE driver may report any number.
	if st.Files > 0 && st.Type != fuseMagic && uint64(st.Ffree) <= min(minInodes, st.Files/10) {
		return Usage{UsedBytes: used, NoInodes: true}, nil
	}
	return Usage{FreeBytes: bytes(uint64(st.Bavail)), UsedBytes: used}, nil
}
