// Package durable writes files that are whole after a crash or power loss, and locks that end with one.
package durable

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ErrLocked is returned by [Lock] for a file that somebody else has locked.
var ErrLocked = errors.New("locked by another process")

// Lock takes f for whoever has opened it, until it is closed or the process ends. It does not wait.
func Lock(f *os.File) error { return lock(f) }

// WriteFile is [Stream] for content that is in memory.
func WriteFile(path string, data []byte, mode fs.FileMode, replace bool) error {
	return Stream(path, mode, replace, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Stream has write make the file at path, in a directory that is there. On nil the file survives power loss, and so does its name,
// as far as its directory's own name does. Until then path is what it was: nobody sees half a file, and an error or a crash leaves
// the old one, or none. Only a crash leaves something else, a file .tmp-* beside it.
//
// With replace the file takes the place of what is at path in one step; without, a path that is taken gives an error matching
// [fs.ErrExist]: of several processes that make the same file, one succeeds.
func Stream(path string, mode fs.FileMode, replace bool, write func(io.Writer) error) error {
	return stream(path, mode, replace, write, SyncDir)
}

func stream(path string, mode fs.FileMode, replace bool, write func(io.Writer) error, syncDir func(string) error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("write %s: %w", path, err)
		}
	}()
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, ".tmp-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())                                     // nothing is there after a rename
	if err = setMode(f, mode); err == nil || IsUnsupported(err) { // a file system without modes decides for itself
		err = write(f)
	}
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return err
	}
	if replace {
		err = rename(f.Name(), path)
	} else {
		err = renameNew(f.Name(), path)
	}
	if err != nil {
		return err
	}
	return syncDir(dir)
}

// Rename is [os.Rename]. On Windows it waits as [WhileInUse] does.
func Rename(from, to string) error { return rename(from, to) }

// IsUnsupported reports whether err, from setting a mode or from locking, says that the file system has no such thing.
func IsUnsupported(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOLCK)
}

// SyncDir makes the names in dir survive power loss. A file system that has no call for it gives an error: see [SyncExportDir].
func SyncDir(dir string) error {
	if err := flushDir(dir); err != nil {
		return fmt.Errorf("sync %s: %w", dir, err)
	}
	return nil
}
