//go:build !amd64

package digest

import "hash"

const fast = false

func kernels(Algorithm) []*kernel { return nil }

func writeBoth(hash.Hash, []byte, hash.Hash, []byte) (n, m int) { return 0, 0 }

func sumShort([][Size]byte, []byte, []byte, int) bool { return false }

func sumTwo(*[2][Size]byte, []byte, []byte) bool { return false }

func writeAlone(h hash.Hash, p []byte) { h.Write(p) }
