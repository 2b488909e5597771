package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// LeaderTerm returns the term in which this member leads, 0 if it does not. A term that it has only heard of may be that of a forced group,
// which need not have what this member knows to be committed.
func (r *Raft) LeaderTerm() uint64 {
	if term := r.Term(); r.IsLeader() { // Raft gives up leading before it takes another's term
		return term
	}
	return 0
}

// NoteCommitted tells this member that a leader has said that entry index is committed, and what its [Raft.LeaderTerm] was afterwards. Raft would
// say so only with the next entry, or after [Timing.Commit]; now the member applies up to there as soon as it has that leader's entries.
// It does not wait. Term 0, of a leader that names none, changes nothing.
func (r *Raft) NoteCommitted(term, index uint64) {
	if term == 0 {
		return
	}
	c := &r.trans.committed
	c.mu.Lock()
	if term != c.term || index > c.index {
		c.term, c.index = term, index
	}
	c.mu.Unlock()
	select {
	case c.noted <- struct{}{}:
	default: // it will be looked at
	}
}

// committed is what a leader has said of its commit index outside of Raft.
type committed struct {
	noted chan struct{} // a value: there is news

	mu          sync.Mutex // guards the rest, held for an instant
	term, index uint64
}

// raise returns the commit index of a request, or a higher one that its leader has named.
func (c *committed) raise(a *raft.AppendEntriesRequest) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a.Term != c.term {
		return a.LeaderCommitIndex
	}
	return max(a.LeaderCommitIndex, c.index)
}
