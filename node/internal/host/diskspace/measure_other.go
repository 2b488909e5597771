//go:build !linux && !darwin && !freebsd

package diskspace

import "math"

func measure(string) (Usage, error) { return Usage{FreeBytes: math.MaxInt64}, nil }
