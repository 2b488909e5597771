//go:build !linux

package carrier

import (
	"errors"
	"os"

	"dengbei/replication/internal/durable"
)

func forget(*os.File) {}

// Room knows nothing of this system's media.
func Room(string) (uint64, error) { return 0, errors.ErrUnsupported }

func syncTree(dir string) error { return durable.SyncEach(dir) }

// SameFileSystem reports whether two paths are known to be on one.
func SameFileSystem(_, _ string) bool { return false }
