package scantext

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/node/durable"
)

// syncTree syncs the whole file system where it can: a sync for each of a million files may take hours.
func syncTree(dir string) error {
	if err := durable.TrySyncfs(dir); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}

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
