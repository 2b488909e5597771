//go:build !linux

package carrier

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

func forget(*os.File) {}

// Room knows nothing of this system's media.
func Room(string) (uint64, error) { return 0, errors.ErrUnsupported }

func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

// SameFileSystem reports whether two paths are known to be on one.
func SameFileSystem(_, _ string) bool { return false }
