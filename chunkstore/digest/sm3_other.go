//go:build !amd64

package digest

func sumsSM3(contents [][]byte) []Digest { return eachSM3(contents) }
