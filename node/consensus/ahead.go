package consensus

import (
	"runtime"
	"time"

	"github.com/hashicorp/raft"
)

// aheadLog is a log store that has a leader's entries travel while it syncs them (Ongaro's thesis, §10.2.1). Raft itself syncs first and sends
// then. It still does: it learns what a follower answered only when it sends the same entries, so nothing is committed that the leader has
// not synced. A leader whose sync fails, or that crashes, never leads in that term again, and cannot put another entry in the place.
type aheadLog struct {
	raft.LogStore
	trans *transport
}

// StoreLog implements [raft.LogStore].
func (l aheadLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore].
func (l aheadLog) StoreLogs(entries []*raft.Log) error {
	if l.trans.sendAhead(entries) {
		runtime.Gosched() // their way is the longer one, and a sync keeps its processor for a while
	}
	return l.LogStore.StoreLogs(entries)
}

// call is a piece on its way to a follower.
type call struct {
	req  raft.AppendEntriesRequest
	done chan struct{} // of one that was sent ahead: closed when the rest is valid

	resp raft.AppendEntriesResponse
	err  error
	took time.Duration
}

func (t *transport) send(id raft.ServerID, target raft.ServerAddress, c *call) {
	began := time.Now()
	c.err = t.NetworkTransport.AppendEntries(id, target, &c.req, &c.resp)
	c.took = time.Since(began)
}

// begins reports whether c is the first piece of a request.
func (c *call) begins(req *raft.AppendEntriesRequest) bool {
	return c.req.Term == req.Term && c.req.PrevLogEntry == req.PrevLogEntry && len(c.req.Entries) <= len(req.Entries)
}

// sendAhead sends entries that this member appends as leader to the voters who have all before them. It is called by Raft's loop, which alone
// changes term and role.
func (t *transport) sendAhead(entries []*raft.Log) (sent bool) {
	m := t.member.Load()
	if m == nil || len(entries) == 0 || m.State() != raft.Leader || m.CurrentTerm() != entries[0].Term {
		return false
	}
	size := 0
	for _, e := range entries {
		// A voter that lost its vote by an entry which the leader then loses would neither stand for election nor vote for that leader.
		if size += len(e.Data); e.Type == raft.LogConfiguration {
			return false
		}
	}
	t.lines.mu.Lock()
	defer t.lines.mu.Unlock()
	for _, s := range m.GetConfiguration().Configuration().Servers {
		l := t.lines.to[s.ID]
		if s.Suffrage != raft.Voter || l.term != entries[0].Term || l.index != entries[0].Index-1 || size > l.room {
			continue
		}
		c := &call{done: make(chan struct{}), req: raft.AppendEntriesRequest{
			RPCHeader: l.header, Term: l.term, PrevLogEntry: l.index, PrevLogTerm: l.indexTerm, Entries: entries, LeaderCommitIndex: m.CommitIndex(),
		}}
		l.ahead, sent = c, true
		t.lines.to[s.ID] = l
		t.sending.Go(func() {
			defer close(c.done)
			t.send(s.ID, s.Address, c)
		})
	}
	return sent
}
