// Package space says how much room a disk has.
package space

import "dengbei/node/internal/host/diskspace"

// Free returns how much can still be written to the file system that path lies on. That is nothing if it has run out of inodes.
func Free(path string) (int64, error) {
	usage, err := diskspace.Of(path)
	return usage.FreeBytes, err
}
