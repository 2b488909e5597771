// Package atomicfile replaces a file so that a crash or power loss leaves either the old content or the new.
//
// Files of a repository are named by their content and locked while they are written; package chunkstore stages those itself.
package atomicfile

import "path/filepath"

// Disk is the calls that change names. Tests record them and make them fail.
type Disk interface {
	Rename(from, to string) error
	Remove(path string) error
	SyncDir(path string) error
}

// Temp is a new file in the directory of the one to replace.
type Temp interface {
	Name() string
	Sync() error
	Close() error
}

// Replace has write fill tmp, and then gives it the name path, durably. It always closes tmp, and removes it unless it was renamed.
// The caller names tmp, because it knows how leftovers of a crash are found.
func Replace(disk Disk, tmp Temp, path string, write func() error) error {
	err := write()
	if err == nil {
		err = tmp.Sync()
	}
	if cerr := tmp.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = disk.Rename(tmp.Name(), path)
	}
	if err != nil {
		_ = disk.Remove(tmp.Name())
		return err
	}
	return disk.SyncDir(filepath.Dir(path))
}
