package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends every member about five calls a second, nearly all of which say nothing new. A member without a vote counts for no lease,
// commit or read, so the leader leaves those out, and answers them itself.

// told is what a member has last confirmed without entries.
type told struct {
	at                  time.Time // of the last call of any kind that it has confirmed
	term, index, commit uint64
}

// isHeartbeat reports whether a request names no place in the log.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.PrevLogEntry == 0 && a.LeaderCommitIndex == 0
}

// isNeedless reports whether a request without entries would tell a member without a vote nothing.
func (t *transport) isNeedless(id raft.ServerID, a *raft.AppendEntriesRequest) bool {
	t.lines.mu.Lock()
	last := t.lines.told[id]
	t.lines.mu.Unlock()

	isRecent := last.term == a.Term && time.Since(last.at) < t.quiet
	isKnown := isHeartbeat(a) || a.PrevLogEntry == last.index && a.LeaderCommitIndex == last.commit
	if !isRecent || !isKnown {
		return false
	}

	s, isMember := t.server(id)
	return isMember && s.Suffrage == raft.Nonvoter
}

// noteAnswer remembers a request without entries. After any failure, the next one is sent.
func (l *lines) noteAnswer(id raft.ServerID, a *raft.AppendEntriesRequest, confirmed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	last := l.told[id]
	switch {
	case !confirmed:
		last = told{}
	case isHeartbeat(a) && last.term == a.Term:
		last.at = time.Now()
	default:
		last = told{time.Now(), a.Term, a.PrevLogEntry, a.LeaderCommitIndex}
	}
	l.told[id] = last
}
