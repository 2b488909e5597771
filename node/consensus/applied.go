package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/durable"
)

const (
	appliedName  = "applied"
	appliedBytes = 12

	// replayEntries are applied at once.
	replayEntries = 64
)

// appliedPosition is an index beyond which the state machine has been handed nothing. The zero value says that none is known.
type appliedPosition struct {
	index uint64
	known bool
}

func (p appliedPosition) encode() []byte {
	if !p.known {
		return make([]byte, appliedBytes)
	}
	b := binary.BigEndian.AppendUint64(nil, p.index)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// appliedFile keeps the position. It is overwritten in place, which takes one sync and no free space.
type appliedFile struct {
	file *os.File
	appliedPosition
}

func openApplied(dir string) (*appliedFile, error) {
	file, err := os.OpenFile(filepath.Join(dir, appliedName), os.O_RDWR|os.O_CREATE|syncFlag, 0o600)
	if err != nil {
		return nil, err
	}

	b := make([]byte, appliedBytes)
	_, err = file.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		clear(b)
		_, err = file.WriteAt(b, 0)
		err = errors.Join(err, durable.SyncDir(dir))
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}

	f := &appliedFile{file: file}
	if p := (appliedPosition{binary.BigEndian.Uint64(b), true}); bytes.Equal(b, p.encode()) {
		f.appliedPosition = p
	}
	return f, nil
}

func (f *appliedFile) store(p appliedPosition) error {
	if p == f.appliedPosition {
		return nil
	}
	if _, err := f.file.WriteAt(p.encode(), 0); err != nil {
		return fmt.Errorf("store the applied position: %w", err)
	}
	f.appliedPosition = p
	return nil
}

// replay brings the state machine back to where it was, before Raft runs.
func (r *Raft) replay(keepsState bool) (err error) {
	if r.applied, err = openApplied(r.cfg.Dir); err != nil {
		return err
	}
	goal, err := r.findGoal()
	if err != nil {
		return err
	}
	r.goal.Store(goal.index)

	if !goal.known {
		return r.applied.store(appliedPosition{})
	}
	if err := r.applied.store(goal); err != nil || !keepsState {
		return err
	}
	return r.applyUpTo(goal.index)
}

// replayRestored is [Raft.replay] for a state that Raft has restored while it starts.
func (r *Raft) replayRestored() error {
	if r.applied == nil || r.trans.member.Load() != nil || !r.applied.known {
		return nil
	}
	if newest, err := keepsState(r.cfg, r.store, r.snaps); err != nil || !newest { // Raft may have fallen back to an older snapshot
		return err
	}
	return r.applyUpTo(r.applied.index)
}

// findGoal returns how far the state may have been before this start. Only a known position is certain to be committed.
func (r *Raft) findGoal() (appliedPosition, error) {
	h, stored, applied := r.history(), r.applied.appliedPosition, r.cfg.Applied()
	snap, errSnapshot := h.snapshot()
	end, errEnd := h.position(0)
	last, errLast := r.visible(end.Last)
	if err := errors.Join(errSnapshot, errEnd, errLast); err != nil {
		return appliedPosition{}, err
	}

	if stored.index > end.Last { // the log has lost its end
		return appliedPosition{index: stored.index}, nil
	}
	if last <= applied {
		return appliedPosition{applied, true}, nil
	}

	point, err := h.point(end.Last)
	if err != nil {
		return appliedPosition{}, err
	}
	if r.isOnlyVoterOf(point.Servers) { // it is its own majority
		return appliedPosition{last, true}, nil
	}

	// A state beyond both was advanced by a release that keeps no position.
	if stored.known && applied <= max(stored.index, snap.Index) {
		return appliedPosition{max(stored.index, applied), true}, nil
	}
	return appliedPosition{index: last}, nil
}

func (r *Raft) applyUpTo(goal uint64) error {
	snap, err := r.history().snapshot()
	if err != nil {
		return err
	}

	handed := r.fsm.handed
	var batch []*raft.Log
	for i := max(r.cfg.Applied(), snap.Index) + 1; i <= goal; i++ {
		e := new(raft.Log)
		if err := r.store.GetLog(i, e); err != nil {
			return fmt.Errorf("replay entry %d: %w", i, err)
		}
		if e.Type == raft.LogCommand || e.Type == raft.LogConfiguration {
			batch = append(batch, e)
		}

		if len(batch) == replayEntries || i == goal && len(batch) > 0 {
			r.fsm.ApplyBatch(batch)
			batch = nil
		}
	}

	r.fsm.handed = handed // Raft begins at its snapshot all the same
	return nil
}

// beforeApply returns once a crash can no longer take the state back behind index.
func (r *Raft) beforeApply(index uint64) {
	if r.applied == nil || index <= r.applied.index || index < r.goal.Load() {
		return
	}

	next := appliedPosition{index, true}
	if r.IsOnlyVoter() { // its log is its position, which saves the sync
		next = appliedPosition{}
	}

	for told := false; ; told = true {
		err := r.applied.store(next)
		if err == nil {
			return
		}
		if !told {
			r.cfg.Logger.Error("no entry is applied until its position can be stored", "centre", r.cfg.ServerID, "err", err)
		}

		select {
		case <-time.After(r.cfg.tick):
		case <-r.streams.ctx.Done():
			runtime.Goexit() // Raft gives the state machine no way to refuse a batch
		}
	}
}

// IsOnlyVoter reports whether this member commits without any other.
func (r *Raft) IsOnlyVoter() bool {
	m := r.trans.member.Load()
	return m != nil && r.isOnlyVoterOf(serversOf(m.GetConfiguration().Configuration()))
}

func (r *Raft) isOnlyVoterOf(servers []Server) bool {
	voters := slices.DeleteFunc(servers, func(s Server) bool { return !s.Voter })
	return len(voters) == 1 && voters[0].ID == r.cfg.ServerID
}

// Replaying reports whether the state may lack what it had before this start. See [Config.Replay].
func (r *Raft) Replaying() bool { return r.fsm.applied() < r.goal.Load() }

// NoteCaughtUp ends [Raft.Replaying] after a linearizable read. The leader may have dropped the entries that the log ended with.
func (r *Raft) NoteCaughtUp() { r.goal.Store(0) }
