package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/identity"
)

// stranded is a group whose first leader is off. It has entries that no other got, and the others have erased their logs.
type stranded struct {
	*network
	code   string // of that member
	leader *member
	snap   SnapshotMeta
}

// strand leaves the uncommitted entries to end so far behind the snapshot, or before it.
func strand(t *testing.T, beyond int) stranded {
	n := newNetwork(t)
	n.adapt = func(c *Config) { c.TrailingLogs = 1000 }
	ms := n.trio()
	old := awaitLeader(t, ms...)
	committed := propose(t, old, 1)
	rest := others(ms, old)
	for _, m := range rest {
		sees(t, m, committed, 1)
	}
	old.stop(t, old.Abort)

	s := stranded{network: n, code: old.id[:6], leader: awaitLeader(t, rest...)}
	var last uint64
	for range 5 {
		last = propose(t, s.leader, 10)
	}
	for _, m := range rest {
		sees(t, m, last, 51)
		must(t, m.Erase(t.Context(), last))
	}
	var err error
	s.snap, err = s.leader.history().snapshot()
	must(t, err)

	s.onDisk(func(h history) {
		end, err := h.position(0)
		must(t, err)
		for i := end.Last + 1; int(i) <= int(s.snap.Index)+beyond; i++ {
			must(t, h.logs.StoreLog(&raft.Log{Index: i, Term: end.LastTerm, Type: raft.LogCommand, Data: number(1000)}))
		}
	})
	return s
}

// onDisk opens the files of the member that is off.
func (s stranded) onDisk(f func(history)) {
	dir := filepath.Join(s.dir, s.code, "raft")
	store, err := openStore(dir, time.Second, s.leader.cfg.Logger)
	must(s.t, err)
	snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, retainSnapshots, newHCLog(s.leader.cfg.Logger))
	must(s.t, err)
	f(history{store, snaps})
	must(s.t, store.Close())
}

// storeSnapshot gives the member the leader's snapshot, and leaves its log as it is.
func (s stranded) storeSnapshot(h history) {
	_, encoder := raft.NewInmemTransport("")
	sink, err := h.snaps.Create(s.snap.Version, s.snap.Index, s.snap.Term, s.snap.Configuration, s.snap.ConfigurationIndex, encoder)
	must(s.t, err)
	must(s.t, sumSnapshot{Sum: 51, Applied: s.snap.Index}.Persist(sink))
}

// wantBack starts the member, and wants it to follow with none of its uncommitted entries left.
func (s stranded) wantBack() {
	t := s.t
	m := s.start(s.code, identity.Voter)
	until(t, "the snapshot", func() bool { return m.snapshotIndex() >= s.snap.Index })
	sees(t, m, propose(t, s.leader, 100), 151)
	if first, err := m.store.FirstIndex(); err != nil || first <= s.snap.Index {
		t.Errorf("the log begins at %d, %v; want it after the snapshot at %d", first, err, s.snap.Index)
	}

	m.stop(t, m.Abort)
	sees(t, s.start(s.code, identity.Voter), propose(t, s.leader, 100), 251)
}

func TestDeposedLeaderFollowsAfterASnapshot(t *testing.T) {
	t.Parallel()
	for _, beyond := range []int{-2, 0, 3} {
		t.Run(fmt.Sprintf("its log ends %+d from the snapshot", beyond), func(t *testing.T) {
			t.Parallel()
			strand(t, beyond).wantBack()
		})
	}
}

func TestStartDropsWhatAStoredSnapshotReplaces(t *testing.T) {
	t.Parallel()
	s := strand(t, 3)
	s.onDisk(s.storeSnapshot) // and then the power has failed
	s.wantBack()
}

func TestFirstEntryAfterASnapshotCanBeReplaced(t *testing.T) {
	t.Parallel()
	s := strand(t, 0)
	s.onDisk(func(h history) { // it has had the snapshot, and then one entry of a leader that was deposed
		s.storeSnapshot(h)
		must(t, h.logs.DeleteRange(1, s.snap.Index))
		must(t, h.logs.StoreLog(&raft.Log{Index: s.snap.Index + 1, Term: s.snap.Term - 1, Type: raft.LogCommand, Data: number(1000)}))
	})
	s.wantBack()
}

func TestEntryThatOnlyTheSnapshotHasIsNotSent(t *testing.T) {
	t.Parallel()
	s := strand(t, 0)
	propose(t, s.leader, 1)
	must(t, s.leader.logs.DeleteRange(1, s.snap.Index))

	var e raft.Log
	must(t, s.leader.entries.GetLog(s.snap.Index, &e))
	req := &raft.AppendEntriesRequest{Entries: []*raft.Log{&e}}
	if err := s.leader.trans.AppendEntries("330900-1", "330900-1", req, nil); e.Term != s.snap.Term || !strings.Contains(fmt.Sprint(err), "was cut") {
		t.Errorf("entry of term %d, sent with %v; want the snapshot's term, and a refusal", e.Term, err)
	}
}

func TestLeaderPausesBeforeItOffersAnInstalledSnapshotAgain(t *testing.T) {
	t.Parallel()
	s := strand(t, 0)

	// It stands for a member of an earlier release, which has the snapshot and refuses what follows.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	cred := s.credential(s.ca, s.code, identity.Centre, identity.Voter)
	mux := identity.NewMux(l, identity.ServerTLS(cred, s.trust, identity.ProtoRaft), nil)
	mux.Allow(identity.ProtoRaft, func(identity.Peer) error { return nil })
	cfg := s.leader.cfg
	cfg.ServerID, cfg.Listener = s.code+"-1", mux.Listener(identity.ProtoRaft)
	streams := newStreams(cfg)
	stuck := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: streams, Timeout: time.Second, Logger: newHCLog(cfg.Logger)})
	defer func() { must(t, errors.Join(stuck.Close(), streams.Close(), mux.Close())) }()
	s.mu.Lock()
	s.addresses[cfg.ServerID] = mux.Addr().String()
	s.mu.Unlock()
	propose(t, s.leader, 1)

	ctx, cancel := context.WithTimeout(t.Context(), untilLimit)
	defer cancel()
	var offers []time.Time
	for len(offers) < 6 {
		select {
		case rpc := <-stuck.Consumer():
			a, ok := rpc.Command.(*raft.AppendEntriesRequest)
			if !ok {
				refuse(rpc, errors.New("no election here"))
				continue
			}
			if a.ProtocolVersion == offerProtocol {
				offers = append(offers, time.Now())
			}
			rpc.Respond(&raft.AppendEntriesResponse{Term: a.Term, LastLog: s.snap.Index, Success: a.PrevLogEntry == 0, NoRetryBackoff: true}, nil)
		case <-ctx.Done():
			t.Fatalf("%d offers; want 6", len(offers))
		}
	}
	if took := offers[5].Sub(offers[0]); took < pulse {
		t.Errorf("six offers came within %s; want pauses of %s in all", took, pulse)
	}
}
