package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// transport hands Raft what other members ask, and holds them to what they can know. Raft applies its log as far as a leader says that
// entries are committed, even behind the entries of the request, which alone were compared with the leader's. An entry of a deposed leader
// may lie there, and this replica would differ from all others for good. (Raft, §5.3: commitIndex = min(leaderCommit, index of last new
// entry).)
type transport struct {
	*raft.NetworkTransport
	accept     func(entry []byte) error                                              // see Config.Accept
	unfit      func() error                                                          // see Raft.unfit
	logFault   func() error                                                          // see diskWatch.logFault
	offer      func(raft.RPC, *raft.AppendEntriesRequest)                            // takes a piece of a snapshot
	pace       func(ctx context.Context, peer string, sending bool, bytes int) error // see Config.PaceSnapshot
	recovering func(serverID string) bool                                            // see Config.Recovering
	check      func(*raft.AppendEntriesRequest) error                                // see Raft.checkAppend
	name       func(*raft.AppendEntriesRequest)                                      // see Raft.nameCommandBefore
	refused    func() string                                                         // see Raft.RefusedLeader
	entries    *snapshotLog
	log        hclog.Logger
	running    context.Context           // ends before Raft is stopped
	turns      chan struct{}             // a value for each that is taken
	erasures   atomic.Uint64             // how often Raft.Erase has removed snapshots
	heard      atomic.Pointer[time.Time] // the last heartbeat of a leader
	heartbeat  time.Duration             // see Timing
	quiet      time.Duration             // see Timing
	lines      lines
	quick      quickVoters
	fsm        *countingFSM
	visible    func(index uint64) (uint64, error) // see Raft.visible
	committed  committed
	timeout    time.Duration // of a call
	asked      chan raft.RPC
	stop       <-chan struct{}           // closed when nobody is to be asked any more
	member     atomic.Pointer[raft.Raft] // whom they ask; nil until it runs
}

func newTransport(cfg *raft.NetworkTransportConfig, r *Raft) *transport {
	return &transport{NetworkTransport: raft.NewNetworkTransportWithConfig(cfg), accept: r.cfg.Accept, timeout: cfg.Timeout,
		unfit: r.unfit, logFault: r.disk.logFault, offer: r.receiveOffer, pace: r.cfg.PaceSnapshot,
		recovering: r.cfg.Recovering, log: cfg.Logger, running: r.streams.ctx, turns: make(chan struct{}, turns), heartbeat: r.cfg.Timing.Heartbeat,
		lines:   lines{to: map[raft.ServerID]line{}, off: map[raft.ServerID]bool{}, installed: map[raft.ServerID]installed{}, told: map[raft.ServerID]told{}},
		entries: r.entries, fsm: r.fsm, visible: r.visible, quiet: r.cfg.Timing.Quiet,
		check: r.checkAppend, name: r.nameCommandBefore, refused: r.RefusedLeader,
		committed: committed{noted: make(chan struct{}, 1)}, asked: make(chan raft.RPC), stop: r.stop}
}

// SetHeartbeatHandler implements [raft.Transport]. Raft's own handler is not used: it changes term and role beside Raft's loop. A leader that
// is deposed this way while its loop waits appends the next proposal in the term of its successor, and nobody can tell that entry from the
// successor's own at the same place (hashicorp/raft#695). Here the loop alone changes them. A heartbeat that changes neither is answered
// without it, for it may be waiting for the disk, and a slow disk must depose no leader.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		a, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if leader := t.refused(); ok && leader != "" && leader == string(a.ID) && a.Term >= t.term() {
			// Raft must not follow it. It is answered so that it goes on sending entries, which are judged anew.
			rpc.Respond(&raft.AppendEntriesResponse{Term: a.Term, Success: true}, nil)
			return
		}
		if now := time.Now(); ok && a.Term >= t.term() && t.logFault() == nil {
			t.heard.Store(&now)
		}
		if m := t.member.Load(); ok && m != nil && m.State() == raft.Follower && m.CurrentTerm() == a.Term && t.logFault() == nil {
			rpc.Respond(&raft.AppendEntriesResponse{Term: a.Term, Success: true}, nil)
			rpc.RespChan = make(chan raft.RPCResponse, 1) // what the loop answers, nobody reads
			select {
			case t.asked <- rpc: // the loop notes that the leader lives
			default: // it is busy with what the leader sent, and notes it then
			}
			return
		}
		t.deliver(rpc)
	})
}

// deliver hands Raft's loop a request, or refuses it once the log's disk has failed. So a leader loses its lease when most voters cannot
// write, and no connections pile up behind a loop that hangs.
func (t *transport) deliver(rpc raft.RPC) {
	objection := t.logFault
	if _, handover := rpc.Command.(*raft.TimeoutNowRequest); handover {
		objection = t.unfit
	}
	for {
		if err := objection(); err != nil {
			refuse(rpc, err)
			return
		}
		select {
		case t.asked <- rpc:
			return
		case <-t.stop:
			return
		case <-time.After(time.Second):
		}
	}
}

// refuse answers a request of any kind with an error.
func refuse(rpc raft.RPC, err error) { rpc.Respond(struct{}{}, err) }

// term returns the member's term, 0 until it runs.
func (t *transport) term() uint64 {
	if m := t.member.Load(); m != nil {
		return m.CurrentTerm()
	}
	return 0
}

// refusal returns why a leader's entries are not appended, nil if they are.
func (t *transport) refusal(entries []*raft.Log) error {
	for _, e := range entries {
		if !intact(e) {
			return fmt.Errorf("entry %d fails its checksum on arrival: check the leader's disk and memory", e.Index)
		}
		if e.Type != raft.LogCommand || t.accept == nil {
			continue
		}
		if err := t.accept(e.Data); err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
	}
	return nil
}

// Consumer implements [raft.Transport].
func (t *transport) Consumer() <-chan raft.RPC { return t.asked }

// gatherFor is how long a follower lets committed entries gather while more keep coming and nobody waits for them: applying ten together takes
// little longer than one.
const gatherFor = 10 * time.Millisecond

// relay runs until stop is closed.
func (t *transport) relay() {
	var last raft.AppendEntriesRequest // where the newest request ended
	var gathered <-chan time.Time
	for {
		var rpc raft.RPC
		select {
		case rpc = <-t.NetworkTransport.Consumer():
			if a, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
				if a.ProtocolVersion == offerProtocol {
					t.offer(rpc, a)
					continue
				}
				err := t.refusal(a.Entries)
				if err == nil {
					err = t.check(a)
				}
				if err != nil {
					rpc.Respond(&raft.AppendEntriesResponse{}, err)
					continue
				}
				if correction, needed := t.entries.correction(a); needed {
					t.deliver(correction)
				}
				if last = withoutEntries(a); len(a.Entries) > 0 {
					if a.LeaderCommitIndex = 0; gathered == nil {
						gathered = time.After(gatherFor)
					}
				}
				a.LeaderCommitIndex = min(t.committed.raise(a), last.PrevLogEntry)
			}
		case <-gathered:
			gathered, rpc = nil, t.reminder(last)
		case <-t.committed.noted:
			rpc = t.reminder(last)
		case <-t.stop:
			return
		}
		if _, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
			refuse(rpc, errors.New("a snapshot is taken only as an offer")) // Raft would store it unvetted
		} else if rpc.Command != nil {
			t.deliver(rpc)
		}
	}
}

// withoutEntries returns the request that a leader would send next if it had nothing to append.
func withoutEntries(a *raft.AppendEntriesRequest) raft.AppendEntriesRequest {
	next := *a
	if n := len(a.Entries); n > 0 {
		next.PrevLogEntry, next.PrevLogTerm, next.Entries = a.Entries[n-1].Index, a.Entries[n-1].Term, nil
	}
	return next
}

// reminder returns such a request for Raft, which checks it like any other; or none, if it would commit nothing, or call off an election.
func (t *transport) reminder(a raft.AppendEntriesRequest) raft.RPC {
	a.LeaderCommitIndex = min(t.committed.raise(&a), a.PrevLogEntry)
	if m := t.member.Load(); m == nil || m.State() != raft.Follower || a.LeaderCommitIndex <= m.CommitIndex() {
		return raft.RPC{}
	}
	return raft.RPC{Command: &a, RespChan: make(chan raft.RPCResponse, 1)}
}
