package logstore

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"dengbei/node/durable"
)

// file is where the write-ahead log lies. Prepare comes before the first write.
type file interface {
	// Prepare makes sure that the file is there in its full size, durably. The first call may wipe it.
	Prepare() error

	// Content returns all of it.
	Content() ([]byte, error)

	io.WriterAt
	Sync() error
	Close() error
}

// diskFile is a file whose blocks are all written before the first record: a sync then has nothing to tell the file system's journal, and on most
// file systems no append finds the disk full.
type diskFile struct {
	path string
	*os.File
}

// Prepare implements file.
func (d *diskFile) Prepare() error {
	if d.File != nil {
		return nil
	}
	f, err := os.OpenFile(d.path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	zeros := make([]byte, pageBytes) // page by page: Linux writes back in the units in which its cache was filled
	for at := int64(0); at < walBytes && err == nil; at += pageBytes {
		_, err = f.WriteAt(zeros, at)
	}
	if err := errors.Join(err, f.Truncate(walBytes), f.Sync(), durable.SyncDir(filepath.Dir(d.path))); err != nil {
		return errors.Join(err, f.Close())
	}
	d.File = f
	return nil
}

// Content implements file.
func (d *diskFile) Content() ([]byte, error) { return os.ReadFile(d.path) }

// Sync implements file.
func (d *diskFile) Sync() error { return syncData(d.File) }

// Close implements file.
func (d *diskFile) Close() error {
	if d.File == nil {
		return nil
	}
	return d.File.Close()
}
