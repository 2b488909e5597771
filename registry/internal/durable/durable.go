// Package durable writes the registry's small files so that they are whole after a crash or power loss.
package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// Create makes or truncates name and syncs its content, not its directory.
func Create(root *os.Root, name string, data []byte, mode fs.FileMode) error {
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err == nil {
		if _, err = f.Write(data); err == nil {
			err = f.Sync()
		}
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

// Replace puts data in the place of name: after a power cut it holds the old bytes or the new, never a mixture. The new ones last once
// the caller has called [SyncDir]. Calls for one name must not overlap, because they share the temporary file name.tmp.
func Replace(root *os.Root, name string, data []byte, mode fs.FileMode) error {
	tmp := name + ".tmp"
	err := Create(root, tmp, data, mode)
	if err == nil {
		if err = root.Rename(tmp, name); err != nil {
			err = fmt.Errorf("write %s: %w", name, err)
		}
	}
	if err != nil {
		_ = root.Remove(tmp) // the next call truncates one that stays
	}
	return err
}

// SyncDir makes the names in dir survive power loss.
func SyncDir(root *os.Root, dir string) error {
	f, err := root.Open(dir)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err != nil {
		return fmt.Errorf("sync folder %s: %w", dir, err)
	}
	return nil
}
