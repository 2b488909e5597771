//go:build !amd64

package digest

import "hash"

func sumsSM3(contents [][]byte) []Digest { return eachSM3(contents) }

func writeEachSM3(*[lanes]hash.Hash, *[lanes][]byte) {}
