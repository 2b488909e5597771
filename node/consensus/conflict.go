package consensus

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"dengbei/node/consensus/logstore"
)

// A member that installs a snapshot has to discard its log, unless that has the snapshot's last entry (Raft, figure 13). The library keeps
// it (hashicorp/raft#697). A deposed leader's uncommitted entries then make the member refuse all that follows the snapshot, and it could
// send them to others as committed. The snapshot is durable before any entry goes, and a start does what a crash has left undone.

// dropConflicts removes the entries that do not lead to the newest snapshot, and those that follow them. It returns that snapshot, and
// whether the log was emptied.
func (h history) dropConflicts(remove func(from, to uint64) error) (snap SnapshotMeta, emptied bool, err error) {
	snap, errSnapshot := h.snapshot()
	first, errFirst := h.logs.FirstIndex()
	last, errLast := h.logs.LastIndex()
	if err := errors.Join(errSnapshot, errFirst, errLast); err != nil || last == 0 || first > snap.Index {
		return snap, false, err
	}

	switch term, err := h.term(snap.Index); {
	case errors.Is(err, raft.ErrLogNotFound): // later entries, if any, were appended to the snapshot
		last, emptied = min(last, snap.Index), last < snap.Index
	case errors.Is(err, logstore.ErrDamaged): // nothing is known against the others
		return snap, false, nil
	case err != nil || term == snap.Term:
		return snap, false, err
	default:
		emptied = true
	}
	if err := remove(first, last); err != nil {
		return snap, false, fmt.Errorf("drop the entries that snapshot %s replaces: %w", snap.ID, err)
	}
	return snap, emptied, nil
}

// snapshotLog is the log as Raft sees it, which goes on from the newest snapshot.
//
// Raft has the end of its log in memory, and changes it only when it appends. After the log was emptied it is therefore given a
// placeholder for the snapshot's last entry, as if from the leader. The placeholder is never stored.
type snapshotLog struct {
	raft.LogStore
	history     history
	placeholder atomic.Pointer[raft.Log] // nil unless Raft's end of the log is wrong
}

// restored is called by the state machine's goroutine, while Raft's loop waits for it.
func (l *snapshotLog) restored() error {
	snap, emptied, err := l.history.dropConflicts(l.DeleteRange)
	if err == nil && (emptied || l.placeholder.Load() != nil) {
		l.placeholder.Store(&raft.Log{Index: snap.Index, Term: snap.Term, Type: raft.LogNoop})
	}
	return err
}

// correction returns the request that has to come before one of a leader, if any.
func (l *snapshotLog) correction(a *raft.AppendEntriesRequest) (_ raft.RPC, needed bool) {
	p := l.placeholder.Load()
	if p == nil {
		return raft.RPC{}, false
	}
	c := &raft.AppendEntriesRequest{RPCHeader: a.RPCHeader, Term: a.Term, Entries: []*raft.Log{p}}
	return raft.RPC{Command: c, RespChan: make(chan raft.RPCResponse, 1)}, true
}

// termOnly is the type of what [snapshotLog.GetLog] returns for an entry that only the snapshot has. The transport sends no such entry.
const termOnly raft.LogType = 255

func isTermOnly(e *raft.Log) bool { return e.Type == termOnly }

// GetLog implements [raft.LogStore]. Raft compares a leader's entries with the log alone, also at the snapshot's last entry.
func (l *snapshotLog) GetLog(index uint64, into *raft.Log) error {
	err := l.LogStore.GetLog(index, into)
	if !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	if p := l.placeholder.Load(); p != nil && p.Index == index {
		*into = raft.Log{Index: index, Type: termOnly} // of no term, so that Raft replaces it
		return nil
	}

	if first, _ := l.FirstIndex(); index > 1 && index+1 == first {
		if snap, _ := l.history.snapshot(); snap.Index == index { // 0 if none can be read
			*into = raft.Log{Index: index, Term: snap.Term, Type: termOnly}
			return nil
		}
	}
	return err
}

// StoreLog implements [raft.LogStore].
func (l *snapshotLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore].
func (l *snapshotLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) != 1 || entries[0] != l.placeholder.Load() {
		if err := l.LogStore.StoreLogs(entries); err != nil {
			return err
		}
	}
	l.placeholder.Store(nil) // Raft now takes the last of them for the end of its log
	return nil
}

// restoringFSM tells the log of each snapshot that was restored.
type restoringFSM struct {
	watchedFSM
	log  *snapshotLog
	then func() error // see Raft.replayRestored
}

// Restore implements [raft.FSM].
func (f restoringFSM) Restore(content io.ReadCloser) error {
	if err := f.watchedFSM.Restore(content); err != nil {
		return err
	}
	if err := f.log.restored(); err != nil {
		return err
	}
	return f.then()
}
