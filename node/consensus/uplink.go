package consensus

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// The leader's line carries a large entry first to the voters that its commit needs, then the answer to its proposer, and then the rest.

const (
	// turns is how many large calls to non-voters share the leader's line with the voters' entries and all heartbeats.
	turns = 4

	// smallCallBytes need no turn: a hundred such calls take a third of a second at 20 Mbit/s.
	smallCallBytes = 8 << 10

	// turnBytesPerSecond limits the length of a turn. A slower call goes on without one, so it does not hold up other members.
	turnBytesPerSecond = 256 << 10

	// A spare voter waits as long as the quick ones take on a line of 20 Mbit/s, and for their round trip and their disks.
	lineBytesPerSecond = 20e6 / 8
	spareWait          = 100 * time.Millisecond

	// answerLead is the time from applying an entry until its proposer's answer is on the line.
	answerLead = 10 * time.Millisecond
)

// quickVoters are those whose answers have made the latest commits, the newest last.
type quickVoters struct {
	mu  sync.Mutex // guards ids, held for an instant
	ids []raft.ServerID
}

func (q *quickVoters) note(id raft.ServerID, needed int) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.ids = append(slices.DeleteFunc(q.ids, func(other raft.ServerID) bool { return other == id }), id)
	q.ids = q.ids[max(0, len(q.ids)-needed):]
}

func (q *quickVoters) canSpare(id raft.ServerID, needed int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	return len(q.ids) >= needed && !slices.Contains(q.ids, id)
}

// noteTaken comes when a member has taken entries up to index, and before Raft counts that.
func (t *transport) noteTaken(id raft.ServerID, index uint64) {
	if m := t.member.Load(); m != nil && m.CommitIndex() < index && t.votes(id) {
		t.quick.note(id, t.answersNeeded())
	}
}

// answersNeeded is how many voters make a majority together with the leader.
func (t *transport) answersNeeded() int {
	voters := 0
	for _, s := range t.member.Load().GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters / 2
}

// awaitTurn returns when a call with this many bytes of the entries up to index may begin. The caller calls end after it.
func (t *transport) awaitTurn(id raft.ServerID, index uint64, bytes int) (end func()) {
	m := t.member.Load()
	if m == nil || bytes <= smallCallBytes {
		return func() {}
	}

	if t.votes(id) {
		if needed := t.answersNeeded(); t.quick.canSpare(id, needed) {
			t.awaitAnswer(index, spareWait+time.Duration(needed*bytes)*time.Second/lineBytesPerSecond)
		}
		return func() {}
	}

	t.turns <- struct{}{} // every turn ends, at once after Close
	// Only for what is appended by now: steady writes must not starve the others.
	t.awaitAnswer(m.LastIndex(), t.heartbeat)
	over := time.AfterFunc(time.Duration(bytes)*time.Second/turnBytesPerSecond, func() { <-t.turns })
	return func() {
		if over.Stop() {
			<-t.turns
		}
	}
}

// awaitAnswer waits, up to a limit, until the proposer of an entry has been answered.
func (t *transport) awaitAnswer(index uint64, limit time.Duration) {
	index, err := t.visible(index)
	if err != nil || t.fsm.applied() >= index { // a log that cannot be read has alarms of its own
		return
	}

	ctx, cancel := context.WithTimeout(t.running, limit)
	defer cancel()
	if t.fsm.wait(ctx, nil, index) == nil {
		t.sleep(answerLead)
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
