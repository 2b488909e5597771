package consensus

import (
	"errors"
	"slices"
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
	mu  sync.Mutex // guards the rest, held for an instant
	to  map[raft.ServerID]line
	off map[raft.ServerID]bool // the last call without entries has failed

	installed map[raft.ServerID]installed
	told      map[raft.ServerID]told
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

func (l *lines) isOff(id raft.ServerID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.off[id]
}

func (l *lines) setOff(id raft.ServerID, off bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.off[id] = off
}

// AppendEntries implements [raft.Transport]. Raft puts hundreds of entries of any size into one call, which has one deadline: a member that
// was away and has a thin line would be sent the same beginning for ever. Here they go in pieces that the line can carry, and after a break
// from where they were. The answer is that to the last piece, or to the first that was not taken.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := t.unfit(); err != nil {
		return err
	}
	if len(req.Entries) == 0 {
		if t.isNeedless(id, req) {
			*resp = raft.AppendEntriesResponse{Term: req.Term, LastLog: req.PrevLogEntry, Success: true}
			return nil
		}

		t.name(req)
		err := t.NetworkTransport.AppendEntries(id, target, req, resp)
		t.lines.setOff(id, err != nil)
		t.lines.noteAnswer(id, req, err == nil && resp.Success)
		return err
	}
	if slices.ContainsFunc(req.Entries, isTermOnly) {
		return errors.New("the log was cut while its entries were read")
	}
	err := t.appendPieces(id, target, req, resp)
	if err != nil {
		req.Entries = nil // Raft has no more use for them, and the wait may last weeks
		t.awaitMember(id, req.Term)
	}
	return err
}

func (t *transport) appendPieces(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	l, at := t.lines.get(id), 0
	defer func() { t.lines.put(id, l) }()
	if l.term == req.Term && l.index > req.PrevLogEntry && l.index-req.PrevLogEntry < uint64(len(req.Entries)) {
		at = int(l.index - req.PrevLogEntry)
	}
	for at < len(req.Entries) {
		p := piece(req, at, l.room)
		took, err := t.sendPiece(id, target, &p, resp)
		if err != nil {
			l.room = minPieceBytes
			return err
		}
		if !resp.Success {
			l.index = 0
			return nil
		}
		at += len(p.Entries)
		l.room = t.nextRoom(l.room, took, at < len(req.Entries))
		l.term, l.index = req.Term, req.Entries[at-1].Index
	}
	return nil
}

// sendPiece returns how long the call took, without the wait for its turn.
func (t *transport) sendPiece(id raft.ServerID, target raft.ServerAddress, p *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (time.Duration, error) {
	size := 0
	for _, e := range p.Entries {
		size += len(e.Data)
	}
	if len(p.Entries) == 1 && size > minPieceBytes {
		target += largeSuffix
	}
	last := p.Entries[len(p.Entries)-1].Index
	defer t.awaitTurn(id, last, size)()
	if err := t.unfit(); err != nil {
		return 0, err
	}
	t.name(p)
	*resp = raft.AppendEntriesResponse{}
	began := time.Now()
	err := t.NetworkTransport.AppendEntries(id, target, p, resp)
	if err == nil && resp.Success {
		t.noteTaken(id, last)
	}
	return time.Since(began), err
}

// nextRoom returns the size of the next piece. used says whether the last one has filled its room.
func (t *transport) nextRoom(room int, took time.Duration, used bool) int {
	switch {
	case took > t.timeout/2:
		room /= 2
	case took < t.timeout/16 && used:
		room *= 2
	}
	return min(max(room, minPieceBytes), maxPieceBytes)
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
