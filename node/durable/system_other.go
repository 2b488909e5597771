//go:build !windows

package durable

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

func lock(f *os.File) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

func setMode(f *os.File, mode fs.FileMode) error { return f.Chmod(mode) }

func rename(from, to string) error { return os.Rename(from, to) }

// renameNew gives the file at from the name to, unless that is taken. from may stay as a second name.
func renameNew(from, to string) error {
	err := os.Link(from, to) // fails if to exists, unlike a rename
	if err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	// exFAT, FAT32 and many shares have no hard links. A lock on the directory keeps apart the processes of this machine.
	dir, err := os.Open(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer dir.Close()
	for end := time.Now().Add(lockWait); errors.Is(lock(dir), ErrLocked); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return ErrLocked
		}
	}
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, fs.ErrExist)
	}
	return os.Rename(from, to)
}

// lockWait is how long renameNew waits for another process, which holds the lock for one rename.
const lockWait = 10 * time.Second

func flushDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

func lacksDeleteCall(error) bool { return false }

func isInUse(error) bool { return false }

func whileInUse(try func() error) error { return try() }
