// Package durable replaces files so that they are whole after a crash or power loss.
package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// Replace has write make the file at path, which only its owner may read. On nil the file survives power loss. After an error or a
// crash path holds the old content or all of the new; only a crash leaves a file .partial-* beside it.
func Replace(path string, write func(io.Writer) error) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, ".partial-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // nothing is there after the rename
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return syncDir(dir)
}

// SyncEach syncs every file and directory below dir, one after the other.
func SyncEach(dir string) error {
	return filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && runtime.GOOS != "windows":
			return syncDir(name)
		case !e.Type().IsRegular():
			return nil
		}
		flag := os.O_RDONLY // a write-once medium opens no file for writing again
		if runtime.GOOS == "windows" {
			flag = os.O_WRONLY
		}
		f, err := os.OpenFile(name, flag, 0)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err = d.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil // network and FUSE file systems may have no way to sync a directory
	}
	return errors.Join(err, d.Close())
}
