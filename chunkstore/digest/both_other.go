//go:build !amd64

package digest

import "hash"

func writeBoth(hash.Hash, []byte, hash.Hash, []byte) (n, m int) { return 0, 0 }

func sumShort([][Size]byte, []byte, int) int { return 0 }
