package consensus

import (
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Fault is why a member that answers is not healthy. Its values are sent and printed: add, never rename.
type Fault string

// The faults of a member.
const (
	FaultDisk     Fault = "disk"     // see [Raft.DiskFault]
	FaultDiverged Fault = "diverged" // see [Config.Diverged]
	FaultStalled  Fault = "stalled"  // see [Raft.Stalled]
)

var errDiverged = errors.New("a majority of the voters contradicts this member's state")

// unfit returns why this member must not lead, or nil. Raft has no call to step down, and its loop may be the one that hangs. So the
// transport sends nothing for an unfit member: the others elect a leader as if it had died, and it wins no election.
func (r *Raft) unfit() error {
	if r.cfg.Diverged() {
		return errDiverged
	}
	if r.cfg.Stopped != nil && r.cfg.Stopped() {
		return errors.New("this member is stopped")
	}
	return r.disk.fault()
}

// resigned reports whether this member has given up leading, whatever Raft's loop believes. A sole voter has nobody to yield to.
func (r *Raft) resigned() bool { return r.unfit() != nil && r.otherVoters() }

// commitWatch notices entries that stay uncommitted, as when most voters answer heartbeats and store nothing.
type commitWatch struct {
	index atomic.Uint64 // committed at the last tick
	ticks atomic.Int64  // for which entries have waited behind it
}

func (c *commitWatch) tick(committed, last uint64) {
	if committed != c.index.Load() || last <= committed {
		c.ticks.Store(0)
		c.index.Store(committed)
		return
	}
	c.ticks.Add(1)
}

// Stalled reports whether this member knows that nothing can be committed through it, although it may know a leader.
func (r *Raft) Stalled() bool {
	if r.disk.logFault() != nil || r.raft.State() == raft.Leader && r.unfit() != nil {
		return true
	}
	if s := r.awaited.Load(); s != nil && s.Term == r.Term() && r.raft.AppliedIndex() < s.LastLogIndex {
		return true // it hears the leader, but its state stays old until the snapshot is in
	}
	return r.raft.CommitIndex() == r.commits.index.Load() && r.commits.ticks.Load() >= hungTicks
}

// fault is for [Condition].
func (r *Raft) fault() Fault {
	switch {
	case r.cfg.Diverged():
		return FaultDiverged
	case r.disk.fault() != nil:
		return FaultDisk
	case r.Stalled():
		return FaultStalled
	}
	return ""
}

// RequestPreVote implements [raft.WithPreVote].
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.unfit(); err != nil {
		return err
	}
	return t.NetworkTransport.RequestPreVote(id, target, req, resp)
}

// RequestVote implements [raft.Transport].
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.unfit(); err != nil {
		return err
	}
	return t.NetworkTransport.RequestVote(id, target, req, resp)
}
