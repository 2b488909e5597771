//go:build !unix

package datadisk

import "io/fs"

// sameDevice cannot tell on this system, where no node runs.
func sameDevice(_, _ fs.FileInfo) bool { return false }
