//go:build !linux

package space

import "math"

// Free knows nothing of this system's disks: that one is full shows when it is written to.
func Free(string) (int64, error) { return math.MaxInt64, nil }
