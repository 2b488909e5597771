package durable

import (
	"errors"
	"io"
	"io/fs"
	"syscall"
)

// An export is a file for people, on whatever medium they have. A node's own files never go through these functions.

// SyncExportDir is [SyncDir], and accepts a file system that cannot sync a directory, such as some network shares.
func SyncExportDir(dir string) error {
	if err := SyncDir(dir); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// ExportStream is [Stream] with [SyncExportDir].
func ExportStream(path string, mode fs.FileMode, replace bool, write func(io.Writer) error) error {
	return stream(path, mode, replace, write, SyncExportDir)
}

// ExportFile is [WriteFile] with [SyncExportDir].
func ExportFile(path string, data []byte, mode fs.FileMode, replace bool) error {
	return ExportStream(path, mode, replace, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}
