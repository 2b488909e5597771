package logstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"dengbei/node/durable"
)

// Erase removes from both files what is left of deleted entries: bbolt keeps them in free pages, and the write-ahead log behind its
// end. The store waits meanwhile, for as long as copying its entries takes. After a crash it has the same entries.
func (s *Store) Erase() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.retire(); err != nil {
		return err
	}
	if err := s.wal.wipe(); err != nil {
		return fmt.Errorf("erase %s: %w", WALFile, err)
	}
	if f, ok := s.bolt.(*boltFile); ok {
		if err := f.rewrite(); err != nil {
			return fmt.Errorf("rewrite %s: %w", BoltFile, err)
		}
	}
	return nil
}

// wipe fills the file with zeros. No record counts.
func (w *wal) wipe() error {
	err := w.file.Prepare()
	zeros := make([]byte, pageBytes)
	for at := int64(0); at < walBytes && err == nil; at += pageBytes {
		_, err = w.file.WriteAt(zeros, at)
	}
	if err != nil {
		return err
	}
	return w.file.Sync()
}

// boltFile is raft-boltdb in a file that can be replaced while it is in use.
type boltFile struct {
	dir  string
	wait time.Duration

	mu    sync.RWMutex // guards store; shared during an operation
	store bolt

	readBytes atomic.Int64 // since the mapped pages were last released
}

// rewrite puts a copy without free pages in the place of the file.
func (f *boltFile) rewrite() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.store.Close(); err != nil {
		return err
	}
	err := compactBolt(filepath.Join(f.dir, BoltFile), f.wait)
	store, errOpen := openBolt(f.dir, f.wait) // the copy or, after an error, the old file
	if errOpen == nil {
		f.store = store
	}
	return errors.Join(err, errOpen)
}

func compactBolt(path string, wait time.Duration) (err error) {
	const transactionBytes = 16 << 20
	next := path + ".new"
	if err := os.RemoveAll(next); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(next)) }()
	from, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: wait})
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := bbolt.Open(next, 0o600, nil)
	if err != nil {
		return err
	}
	if err := errors.Join(withoutPanic(func() error { return bbolt.Compact(to, from, transactionBytes) }), to.Close()); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

func (f *boltFile) FirstIndex() (uint64, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.FirstIndex()
}

func (f *boltFile) LastIndex() (uint64, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.LastIndex()
}

func (f *boltFile) GetLog(index uint64, into *raft.Log) error {
	defer func() { f.noteRead(len(into.Data)) }()
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.GetLog(index, into)
}

func (f *boltFile) StoreLog(e *raft.Log) error { return f.StoreLogs([]*raft.Log{e}) }

func (f *boltFile) StoreLogs(entries []*raft.Log) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.StoreLogs(entries)
}

func (f *boltFile) DeleteRange(from, to uint64) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.DeleteRange(from, to)
}

func (f *boltFile) Set(key, value []byte) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.Set(key, value)
}

func (f *boltFile) Get(key []byte) ([]byte, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.Get(key)
}

func (f *boltFile) SetUint64(key []byte, value uint64) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.SetUint64(key, value)
}

func (f *boltFile) GetUint64(key []byte) (uint64, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.GetUint64(key)
}

func (f *boltFile) Close() error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.Close()
}
