package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/consensus/logstore"
)

// meteredLog is a log store that knows how much more it may take before its size has to be looked at.
type meteredLog struct {
	raft.LogStore
	room atomic.Int64  // bytes
	full chan struct{} // a value: there is no room
}

// newMeteredLog takes the size of the store's file for that of the log, which is no larger.
func newMeteredLog(cfg Config, store raft.LogStore) (*meteredLog, error) {
	info, err := os.Stat(filepath.Join(cfg.Dir, logstore.BoltFile))
	if err != nil {
		return nil, err
	}
	l := &meteredLog{LogStore: store, full: make(chan struct{}, 1)}
	l.room.Store(cfg.MaxLogBytes - info.Size())
	return l, nil
}

// StoreLog implements [raft.LogStore].
func (l *meteredLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore].
func (l *meteredLog) StoreLogs(entries []*raft.Log) error {
	if err := l.LogStore.StoreLogs(entries); err != nil {
		return err
	}
	size := 0
	for _, e := range entries {
		size += len(e.Data)
	}
	if l.room.Add(-int64(size)) < 0 {
		select {
		case l.full <- struct{}{}:
		default: // it is known
		}
	}
	return nil
}

// boundLog cuts the log whenever it has grown beyond Config.MaxLogBytes. Raft itself counts entries, and these may be large.
func (r *Raft) boundLog(l *meteredLog) {
	for pause := r.cfg.Timing.Election; ; {
		select {
		case <-l.full:
		case <-r.stop:
			return
		}
		before := l.room.Load()
		if before >= 0 {
			continue
		}
		size, err := r.compact()
		if err == nil {
			l.room.Add(r.cfg.MaxLogBytes - size - before)
			pause = r.cfg.Timing.Election
			continue
		}
		if !r.isClosed() && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			r.cfg.Logger.Warn("the Raft log is too large, and was not cut", "centre", r.cfg.ServerID, "err", err)
		}
		select {
		case <-time.After(pause): // a disk without room for a snapshot must not be filled again and again
			pause = min(4*pause, r.cfg.SnapshotInterval)
		case <-r.stop:
			return
		}
	}
}

// compact takes a snapshot and leaves half of Config.MaxLogBytes, unless the log has less than three quarters. It returns the bytes that are left.
func (r *Raft) compact() (int64, error) {
	first, err := r.store.FirstIndex()
	if err != nil {
		return 0, fmt.Errorf("read the log: %w", err)
	}
	var size, kept int64
	var trailing uint64
	for i := r.raft.LastIndex(); size < r.cfg.MaxLogBytes/4*3; i-- {
		if r.isClosed() {
			return 0, ErrClosed
		}
		var e raft.Log
		err := r.store.GetLog(i, &e)
		if errors.Is(err, raft.ErrLogNotFound) {
			if i < first || first == 0 {
				return size, nil
			}
			break // before a snapshot that was installed lie entries that are of no use
		}
		if errors.Is(err, logstore.ErrDamaged) {
			break // the snapshot takes its place
		}
		if err != nil {
			return 0, fmt.Errorf("read entry %d: %w", i, err)
		}
		if size += int64(len(e.Data)); size <= r.cfg.MaxLogBytes/2 {
			kept, trailing = size, trailing+1
		}
	}
	usual := r.raft.ReloadableConfig()
	short := usual
	short.TrailingLogs = min(trailing, usual.TrailingLogs)
	if err := r.raft.ReloadConfig(short); err != nil {
		return 0, err
	}
	err = r.wait(context.Background(), r.raft.Snapshot())
	return kept, errors.Join(err, r.raft.ReloadConfig(usual))
}
