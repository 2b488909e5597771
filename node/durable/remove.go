package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// On Windows, package os removes trees and the files of a Root with a call that Wine 8 lacks. These functions then use the older calls.

// RemoveAll is [os.RemoveAll].
func RemoveAll(path string) error {
	if err := os.RemoveAll(path); !lacksDeleteCall(err) {
		return err
	}
	return removeTree(path)
}

// RemoveIn is [os.Root.Remove] under [WhileInUse]. The root has checked the name by the time that the call fails.
func RemoveIn(root *os.Root, name string) error {
	return WhileInUse(func() error {
		if err := root.Remove(name); !lacksDeleteCall(err) {
			return err
		}
		return os.Remove(filepath.Join(root.Name(), name))
	})
}

// RemoveAllIn is [os.Root.RemoveAll] under [WhileInUse].
func RemoveAllIn(root *os.Root, name string) error {
	return WhileInUse(func() error {
		if err := root.RemoveAll(name); !lacksDeleteCall(err) {
			return err
		}
		return removeTree(filepath.Join(root.Name(), name))
	})
}

// removeTree follows no link.
func removeTree(path string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if info.Mode().Type() == fs.ModeDir {
		entries, err := os.ReadDir(path)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := removeTree(filepath.Join(path, e.Name())); err != nil {
				return err
			}
		}
	}
	return os.Remove(path)
}
