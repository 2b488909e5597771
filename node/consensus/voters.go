package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// voters keeps what the other voters said to the question whether this node leads. Raft's own VerifyLeader also counts answers to
// heartbeats that were sent before it was called: a leader that was frozen and deposed finds them waiting when it goes on, and believes
// what it knew before.
type voters struct {
	mu     sync.Mutex               // guards the rest, held for an instant
	round  uint64                   // number of the newest question
	term   uint64                   // in which it is asked
	yes    map[raft.ServerID]uint64 // by voter, the newest question that was confirmed
	asking map[raft.ServerID]bool   // one question at a time is on its way to each
	quick  map[raft.ServerID]bool   // whose answers made the majority the last time
	heard  chan struct{}            // closed and replaced with every answer
}

func newVoters() *voters {
	return &voters{yes: map[raft.ServerID]uint64{}, asking: map[raft.ServerID]bool{}, heard: make(chan struct{})}
}

// askAllAfter is how long only those are asked who made the last majority. Over a long line it is little beside the way there and back.
const askAllAfter = 2 * time.Millisecond

// confirmLeader returns nil once a majority has confirmed, after this call, that no leader of a later term is known to it. One call at a
// time.
func (r *Raft) confirmLeader(term uint64) error {
	f := r.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return err
	}
	needed, own := 1, 0
	others := map[raft.ServerID]raft.ServerAddress{}
	for _, s := range f.Configuration().Servers {
		switch {
		case s.Suffrage != raft.Voter:
		case s.ID == raft.ServerID(r.cfg.ServerID):
			own = 1
		default:
			others[s.ID] = s.Address
		}
	}
	needed += (len(others) + own) / 2
	v := r.voters
	v.mu.Lock()
	v.round, v.term = v.round+1, term
	first := v.quick // nil: all
	v.mu.Unlock()
	again := time.NewTimer(askAllAfter)
	defer again.Stop()
	confirmed := map[raft.ServerID]bool{}
	for ask := true; ; {
		v.mu.Lock()
		for id := range others {
			if v.yes[id] == v.round && own+len(confirmed) < needed {
				confirmed[id] = true
			}
		}
		heard, enough := v.heard, own+len(confirmed) >= needed
		if enough {
			v.quick = confirmed
		}
		v.mu.Unlock()
		if enough {
			return nil
		}
		if !r.IsLeader() || r.raft.CurrentTerm() != term {
			return raft.ErrNotLeader
		}
		if ask {
			for id, address := range others {
				if first == nil || first[id] {
					r.ask(id, address)
				}
			}
		}
		select {
		case <-heard:
			ask = false
		case <-again.C:
			ask, first = true, nil
			again.Reset(max(r.cfg.Timing.Heartbeat/10, time.Millisecond))
		case <-r.streams.ctx.Done():
			return raft.ErrRaftShutdown
		}
	}
}

// ask has a voter asked the newest question, unless one is on its way: whoever asked that one goes on with the newest.
func (r *Raft) ask(id raft.ServerID, address raft.ServerAddress) {
	v := r.voters
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.asking[id] || v.yes[id] == v.round {
		return
	}
	v.asking[id] = true
	r.wg.Go(func() {
		for more := true; more; {
			v.mu.Lock()
			round, term := v.round, v.term
			v.mu.Unlock()
			confirmed := r.heartbeat(id, address, term)
			v.mu.Lock()
			if confirmed {
				v.yes[id] = round
				close(v.heard)
				v.heard = make(chan struct{})
			}
			more = confirmed && v.round != round
			v.asking[id] = more
			v.mu.Unlock()
		}
	})
}

// heartbeat sends one of Raft's, which a voter confirms unless it knows a later term.
func (r *Raft) heartbeat(id raft.ServerID, address raft.ServerAddress, term uint64) bool {
	self := r.trans.EncodePeer(raft.ServerID(r.cfg.ServerID), r.trans.LocalAddr())
	var resp raft.AppendEntriesResponse
	err := r.trans.AppendEntries(id, address, &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(r.cfg.ServerID), Addr: self}, Term: term,
	}, &resp)
	return err == nil && resp.Success
}
