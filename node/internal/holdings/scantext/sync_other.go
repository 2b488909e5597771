//go:build !linux

package scantext

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/node/durable"
)

func syncTree(dir string) error {
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return durable.SyncDir(path)
		}

		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
	return errors.Join(err, durable.SyncDir(filepath.Dir(dir)))
}
