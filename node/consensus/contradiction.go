package consensus

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"
)

// Raft takes two entries of one index and term for the same, and lets a leader overwrite any entry. Neither is safe beside a leader
// that was put back to an earlier copy: it uses a term twice, and lacks entries that are committed.

// CommandID tells a command from any other at its place in the log. The zero value stands for none.
type CommandID struct {
	Index, Term uint64
	Checksum    uint32
}

func checksumOf(e *raft.Log) uint32 {
	if len(e.Extensions) == 0 {
		return binary.BigEndian.Uint32(checksum(e))
	}
	return binary.BigEndian.Uint32(e.Extensions)
}

// encode begins with a byte that no leader's address has.
func (id CommandID) encode() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64([]byte{0}, id.Index), id.Checksum)
}

// logPlace is an entry with the last command up to it. Other entries are alike in all histories.
type logPlace struct {
	index, term uint64
	command     CommandID
}

// commandSearch bounds the entries that are read to find a command.
const commandSearch = 64

// placeAt returns the zero value if the log lacks the entry.
func (r *Raft) placeAt(index uint64) (p logPlace) {
	for i := index; i > 0 && index-i < commandSearch; i-- {
		var e raft.Log
		if r.logs.GetLog(i, &e) != nil {
			break
		}
		if i == index {
			p.index, p.term = e.Index, e.Term
		}
		if e.Type == raft.LogCommand {
			p.command = CommandID{e.Index, e.Term, checksumOf(&e)}
			break
		}
	}
	return p
}

// placeBefore returns what this log has before a request's entries. An idle leader repeats one request for ever, so the last is kept.
func (r *Raft) placeBefore(a *raft.AppendEntriesRequest) logPlace {
	if p := r.lastPlace.Load(); p != nil && p.index == a.PrevLogEntry && p.term == a.PrevLogTerm {
		return *p
	}

	p := r.placeAt(a.PrevLogEntry)
	if p.index != 0 {
		r.lastPlace.Store(&p)
	}
	return p
}

// nameCommandBefore puts the last command before a request into a field that Raft no longer reads, and earlier releases ignore.
func (r *Raft) nameCommandBefore(a *raft.AppendEntriesRequest) {
	if p := r.placeBefore(a); p.term == a.PrevLogTerm && p.command.Index != 0 {
		a.Leader = p.command.encode() //lint:ignore SA1019 see above
	}
}

// LastApplied returns the last command that the state machine has applied, or none if the log no longer has it.
func (r *Raft) LastApplied() CommandID { return r.placeAt(r.cfg.Applied()).command }

// HasApplied reports whether the state machine has applied a command. One that the log no longer has is judged by its term.
func (r *Raft) HasApplied(id CommandID) bool {
	if id.Index > r.cfg.Applied() {
		return false
	}
	if p := r.placeAt(id.Index); p.index != 0 {
		return p.command == id
	}
	return !r.isAfterSnapshot(id.Index, id.Term)
}

// isAfterSnapshot reports whether an entry that the snapshot covers claims a later term than the snapshot's.
func (r *Raft) isAfterSnapshot(index, term uint64) bool {
	snap, err := r.history().snapshot()
	return err == nil && index <= snap.Index && term > snap.Term
}

// hasOtherTerm reports whether the applied entry at index is known to be of another term. own is what the log has there.
func (r *Raft) hasOtherTerm(own logPlace, index, term uint64) bool {
	if own.index == 0 {
		return index > 0 && r.isAfterSnapshot(index, term)
	}
	return own.term != term
}

// contradiction is where a leader's log differs from this member's.
type contradiction struct {
	leader string
	index  uint64
}

func (c *contradiction) Error() string {
	return fmt.Sprintf("the log of leader %s contradicts this member's at entry %d", c.leader, c.index)
}

// RefusedLeader returns the leader whose log contradicts this member's, or "". The refusal ends when a leader continues this log.
func (r *Raft) RefusedLeader() string {
	if c := r.refused.Load(); c != nil {
		return c.leader
	}
	return ""
}

func (r *Raft) refuseLeader(id []byte, index uint64) error {
	c := &contradiction{string(id), index}
	if r.refused.Swap(c) == nil {
		r.cfg.Logger.Error("a leader is refused", "centre", r.cfg.ServerID, "err", c)
	}
	return c
}

// checkAppend returns an error for a request that contradicts this member's log.
func (r *Raft) checkAppend(a *raft.AppendEntriesRequest) error {
	applied := r.cfg.Applied() // before the term: a later leader's entries must not count against a deposed one
	last := r.raft.LastIndex()
	if a.Term < r.Term() || a.PrevLogEntry > last || r.disk.logFault() != nil {
		return nil // it is refused anyway
	}

	own := r.placeBefore(a)
	named := a.Leader //lint:ignore SA1019 see nameCommandBefore
	bothName := own.term == a.PrevLogTerm && own.command.Index != 0 && bytes.HasPrefix(named, []byte{0})
	if bothName && !bytes.Equal(named, own.command.encode()) {
		return r.refuseLeader(a.ID, own.command.Index)
	}
	if a.PrevLogEntry <= applied && r.hasOtherTerm(own, a.PrevLogEntry, a.PrevLogTerm) {
		return r.refuseLeader(a.ID, a.PrevLogEntry)
	}

	// Where this log was cut, nothing can be compared. A sound leader goes back so far only after a lost reply, and has committed more.
	if own.index == 0 && a.PrevLogEntry > 0 && max(a.PrevLogEntry, a.LeaderCommitIndex) < applied {
		return r.refuseLeader(a.ID, applied)
	}

	for _, e := range a.Entries {
		if e.Index <= last && r.contradicts(e, applied) {
			return r.refuseLeader(a.ID, e.Index)
		}
	}

	if a.PrevLogEntry+uint64(len(a.Entries)) >= applied {
		r.refused.Store(nil)
	}
	return nil
}

func (r *Raft) contradicts(e *raft.Log, applied uint64) bool {
	var own raft.Log
	switch err := r.logs.GetLog(e.Index, &own); {
	case err != nil:
		return r.isAfterSnapshot(e.Index, e.Term)
	case own.Term == e.Term:
		return checksumOf(&own) != checksumOf(e)
	}
	return e.Index <= applied
}

// checkSnapshot returns an error for a snapshot that cannot be of this member's history.
func (r *Raft) checkSnapshot(req *raft.InstallSnapshotRequest) error {
	if c := r.refused.Load(); c != nil && c.leader == string(req.ID) {
		return c
	}

	applied := r.cfg.Applied()
	if req.LastLogIndex > applied {
		if req.LastLogTerm < r.placeAt(applied).term {
			return r.refuseLeader(req.ID, applied)
		}
		return nil
	}
	if r.hasOtherTerm(r.placeAt(req.LastLogIndex), req.LastLogIndex, req.LastLogTerm) {
		return r.refuseLeader(req.ID, req.LastLogIndex)
	}
	if req.LastLogIndex == applied || r.cfg.Ask == nil {
		return nil
	}

	// A sound leader offers an older snapshot only after a lost reply, and has the entries that follow.
	ctx, cancel := context.WithTimeout(r.streams.ctx, r.cfg.Timing.Transport)
	defer cancel()
	leader, err := r.cfg.Ask(ctx, string(req.ID))
	if err == nil && leader.LastIndex < applied {
		return r.refuseLeader(req.ID, applied)
	}
	return err
}
