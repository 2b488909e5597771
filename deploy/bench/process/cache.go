package process

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Evict takes the files below dir out of the system's cache: what is read next was not written a moment ago.
func Evict(dir string) error {
	unix.Sync()
	return filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
}
