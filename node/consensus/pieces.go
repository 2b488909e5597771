package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Bounds of the entries in one call to a follower; an entry that is larger goes alone.
const (
	minPieceBytes = 128 << 10
	maxPieceBytes = 2 << 20
)

// lines is what a leader knows of the way to each follower. It only saves time: a follower checks every piece against its own log.
type lines struct {
	mu sync.Mutex // guards to, held for an instant
	to map[raft.ServerID]line
}

type line struct {
	room        int    // bytes of the next piece
	term, index uint64 // of the leader that sent the last piece which was taken, and where that ended
}

func (l *lines) get(id raft.ServerID) line {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known, ok := l.to[id]; ok {
		return known
	}
	return line{room: minPieceBytes}
}

func (l *lines) put(id raft.ServerID, now line) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.to[id] = now
}

// AppendEntries implements [raft.Transport]. Raft puts hundreds of entries of any size into one call, which has one deadline: a member that
// was away and has a thin line would be sent the same beginning for ever. Here they go in pieces that the line can carry, and after a break
// from where they were. The answer is that to the last piece, or to the first that was not taken.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := t.unfit(); err != nil {
		return err
	}
	if len(req.Entries) == 0 {
		return t.NetworkTransport.AppendEntries(id, target, req, resp)
	}
	l, at := t.lines.get(id), 0
	defer func() { t.lines.put(id, l) }()
	if l.term == req.Term && l.index > req.PrevLogEntry && l.index-req.PrevLogEntry < uint64(len(req.Entries)) {
		at = int(l.index - req.PrevLogEntry)
	}
	for at < len(req.Entries) {
		p, began := piece(req, at, l.room), time.Now()
		*resp = raft.AppendEntriesResponse{}
		if err := t.NetworkTransport.AppendEntries(id, target, &p, resp); err != nil {
			l.room = minPieceBytes
			return err
		}
		if !resp.Success {
			l.index = 0
			return nil
		}
		at += len(p.Entries)
		switch took := time.Since(began); {
		case took > t.timeout/2:
			l.room = max(l.room/2, minPieceBytes)
		case took < t.timeout/16 && at < len(req.Entries): // the room was used
			l.room = min(2*l.room, maxPieceBytes)
		}
		l.term, l.index = req.Term, req.Entries[at-1].Index
	}
	return nil
}

// piece returns the request for the entries from one on, as many as there is room for.
func piece(req *raft.AppendEntriesRequest, at, room int) raft.AppendEntriesRequest {
	p, end := *req, at+1
	for size := len(req.Entries[at].Data); end < len(req.Entries); end++ {
		if size += len(req.Entries[end].Data); size > room {
			break
		}
	}
	if p.Entries = req.Entries[at:end]; at > 0 {
		p.PrevLogEntry, p.PrevLogTerm = req.Entries[at-1].Index, req.Entries[at-1].Term
	}
	return p
}
