//go:build !linux

package carrier

import (
	"errors"
	"os"
)

func forget(*os.File) {}

// Room knows nothing of this system's media.
func Room(string) (uint64, error) { return 0, errors.ErrUnsupported }

// SameFileSystem reports whether two paths are known to be on one.
func SameFileSystem(_, _ string) bool { return false }
