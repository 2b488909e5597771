package consensus

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/consensus/logstore"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns the CRC-32C of an entry's index, term, type and data. It travels in the entry's Extensions, which builds without
// checksums store and pass on unread.
func checksum(e *raft.Log) []byte {
	be := binary.BigEndian
	head := append(be.AppendUint64(be.AppendUint64(make([]byte, 0, 17), e.Index), e.Term), byte(e.Type))
	return be.AppendUint32(nil, crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, e.Data))
}

// intact reports whether an entry matches its checksum, or has none because an older build wrote it.
func intact(e *raft.Log) bool {
	return len(e.Extensions) == 0 || bytes.Equal(e.Extensions, checksum(e))
}

// checkedStore gives a checksum to entries that have none, and returns no entry that fails its checksum.
type checkedStore struct {
	*logstore.Store
	file string
}

func openStore(dir string, wait time.Duration, log *slog.Logger) (*checkedStore, error) {
	store, err := logstore.Open(dir, wait)
	if err != nil {
		return nil, err
	}
	if store.DroppedTail() {
		last, _ := store.LastIndex() // never fails
		log.Warn("the last record of the write-ahead log was incomplete and is dropped: after a power cut this is expected, otherwise check the disk",
			"file", filepath.Join(dir, logstore.WALFile), "index", last+1)
	}
	return &checkedStore{store, filepath.Join(dir, logstore.BoltFile)}, nil
}

// StoreLog implements [raft.LogStore].
func (s *checkedStore) StoreLog(e *raft.Log) error { return s.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore]. It changes the entries themselves, so that the cache sends their checksums to followers.
func (s *checkedStore) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		if len(e.Extensions) == 0 {
			e.Extensions = checksum(e)
		}
	}
	return s.Store.StoreLogs(entries)
}

// GetLog implements [raft.LogStore]. The error for a changed entry matches [logstore.ErrDamaged].
func (s *checkedStore) GetLog(index uint64, into *raft.Log) error {
	var e raft.Log // decoding keeps the fields that a damaged entry lacks
	err := s.Store.GetLog(index, &e)
	switch {
	case errors.Is(err, logstore.ErrDamaged):
		return fmt.Errorf("%s: entry %d: %w", s.file, index, err)
	case err != nil:
		return err
	case e.Index != index || !intact(&e):
		return fmt.Errorf("%s: entry %d fails its checksum: %w", s.file, index, logstore.ErrDamaged)
	}
	*into = e
	return nil
}

// check reads the entries that Raft reads when it starts, and would panic at: those after the snapshot, and the last.
func (h history) check() error {
	snap, err := h.snapshot()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	last, err := h.logs.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	err = h.entries(min(snap.Index+1, last), func(Entry) error { return nil })
	if errors.Is(err, raft.ErrLogNotFound) {
		return fmt.Errorf("%s: %w: %w", h.logs.file, err, logstore.ErrDamaged)
	}
	return err
}

// guardedLog is the log as a running Raft reads it. Given an error for an entry, Raft panics, or tries the same follower for ever.
type guardedLog struct {
	*checkedStore
	history history
	cfg     Config
	running context.Context // ends before the store is closed
	warn    sync.Once
}

// GetLog implements [raft.LogStore]. A damaged entry that the snapshot covers counts as compacted, so a follower gets the snapshot.
// At any other the member cannot go on.
func (l *guardedLog) GetLog(index uint64, into *raft.Log) error {
	err := l.checkedStore.GetLog(index, into)
	if !errors.Is(err, logstore.ErrDamaged) {
		if err != nil && !errors.Is(err, raft.ErrLogNotFound) && l.running.Err() == nil {
			l.cfg.fatal(fmt.Errorf("%s cannot be read: %w; check the disk, and start the node again", l.file, err))
		}
		return err
	}
	if snap, _ := l.history.snapshot(); index > snap.Index { // 0 if none can be read
		l.cfg.fatal(err)
		return err
	}
	l.warn.Do(func() {
		l.cfg.Logger.Warn("a damaged entry of the Raft log is replaced by the snapshot: check the disk", "file", l.file, "index", index)
	})
	return raft.ErrLogNotFound
}

// exit ends the process as a crash would, which loses nothing, but with the reason in place of a stack trace.
func exit(err error) {
	fmt.Fprintln(os.Stderr, "dengbei:", err)
	os.Exit(3)
}
