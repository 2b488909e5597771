package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

const (
	// turns is how many large calls to non-voters share the leader's line with the voters' entries and all heartbeats.
	turns = 4

	// smallCallBytes need no turn: a hundred such calls take a third of a second at 20 Mbit/s.
	smallCallBytes = 8 << 10

	// turnBytesPerSecond limits the length of a turn. A slower call goes on without one, so it does not hold up other members.
	turnBytesPerSecond = 256 << 10

	commitPoll = 5 * time.Millisecond
)

// awaitTurn returns when a call of this size may begin. The caller calls end after it.
func (t *transport) awaitTurn(id raft.ServerID, bytes int) (end func()) {
	m := t.member.Load()
	if m == nil || bytes <= smallCallBytes || t.votes(id) {
		return func() {}
	}
	t.turns <- struct{}{} // every turn ends, at once after Close
	// The voters first, but only with what is appended by now: steady writes must not starve the others.
	last := m.LastIndex()
	for range t.heartbeat / commitPoll {
		if m.CommitIndex() >= last || m.State() != raft.Leader || !t.sleep(commitPoll) {
			break
		}
	}
	over := time.AfterFunc(time.Duration(bytes)*time.Second/turnBytesPerSecond, func() { <-t.turns })
	return func() {
		if over.Stop() {
			<-t.turns
		}
	}
}

// awaitMember waits while a member answers no heartbeat. Raft would read entries or open the snapshot for each further attempt.
func (t *transport) awaitMember(id raft.ServerID, term uint64) {
	for t.lines.isOff(id) && t.replicates(id, term) {
		if !t.sleep(t.heartbeat / 10) {
			return
		}
	}
}

// replicates reports whether this member still leads in term, and the other is still in the group.
func (t *transport) replicates(id raft.ServerID, term uint64) bool {
	_, known := t.server(id)
	return known && t.member.Load().State() == raft.Leader && t.term() == term
}

func (t *transport) votes(id raft.ServerID) bool {
	s, known := t.server(id)
	return known && s.Suffrage == raft.Voter
}

func (t *transport) server(id raft.ServerID) (_ raft.Server, known bool) {
	if m := t.member.Load(); m != nil {
		for _, s := range m.GetConfiguration().Configuration().Servers {
			if s.ID == id {
				return s, true
			}
		}
	}
	return raft.Server{}, false
}

// sleep returns false if the member is closed meanwhile.
func (t *transport) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-t.running.Done():
		return false
	}
}
