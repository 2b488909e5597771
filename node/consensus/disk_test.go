package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/identity"
)

// errHangs makes a write wait instead of fail.
var errHangs = errors.New("hangs")

// faults are the faults of a network's members, by part: log, stable, state, probe, verdict or snapshot.
type faults struct {
	t    *testing.T
	hits atomic.Int64

	mu      sync.Mutex // guards the rest
	spoiled map[[2]string]error
	members []*member
}

func (f *faults) set(m *member, err error, parts ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, part := range parts {
		f.spoiled[[2]string{m.id, part}] = err
	}
}

func (f *faults) pass(id, part string) error {
	for ; f.t.Context().Err() == nil; <-time.After(10 * time.Millisecond) {
		f.mu.Lock()
		err := f.spoiled[[2]string{id, part}]
		f.mu.Unlock()
		if err != nil {
			f.hits.Add(1)
		}
		if !errors.Is(err, errHangs) {
			return err
		}
	}
	return nil
}

type heldStable struct {
	raft.StableStore
	pass func() error
}

func (s heldStable) SetUint64(key []byte, value uint64) error {
	if err := s.pass(); err != nil {
		return err
	}
	return s.StableStore.SetUint64(key, value)
}

type heldFSM struct {
	*sumFSM
	pass func() error
}

func (f heldFSM) ApplyBatch(logs []*raft.Log) []any {
	_ = f.pass()
	return f.sumFSM.ApplyBatch(logs)
}

func faultyNetwork(t *testing.T) (*network, *faults) {
	n, f := newNetwork(t), &faults{t: t, spoiled: map[[2]string]error{}}
	n.adapt = func(c *Config) {
		id := c.ServerID
		c.tick = 100 * time.Millisecond
		c.probe = func(string) error { return f.pass(id, "probe") }
		c.disk = func(s raft.LogStore) raft.LogStore {
			return heldLog{s, func(*raft.Log) error { return f.pass(id, "log") }}
		}
		c.stable = func(s raft.StableStore) raft.StableStore {
			return heldStable{s, func() error { return f.pass(id, "stable") }}
		}
		c.FSM = heldFSM{c.FSM.(*sumFSM), func() error { return f.pass(id, "state") }}
		c.Diverged = func() bool { return f.pass(id, "verdict") != nil }
		c.VetSnapshot = func(_ context.Context, sender string, _ []Server) error { return f.pass(sender, "snapshot") }
		c.Ask = func(_ context.Context, id string) (Condition, error) {
			f.mu.Lock()
			ms := f.members
			f.mu.Unlock()
			if i := slices.IndexFunc(ms, func(m *member) bool { return m.id == id }); i >= 0 {
				return ms[i].Condition(), nil
			}
			return Condition{}, errors.New("no answer")
		}
	}
	return n, f
}

func faultyTrio(t *testing.T) (f *faults, leader *member, followers []*member) {
	n, f := faultyNetwork(t)
	ms := n.trio()
	f.mu.Lock()
	f.members = ms
	f.mu.Unlock()
	leader = awaitLeader(t, ms...)
	return f, leader, others(ms, leader)
}

// commit has an entry committed, whoever leads.
func commit(t *testing.T, ms ...*member) (index uint64) {
	t.Helper()
	until(t, "an entry is committed", func() bool {
		var err error
		_, index, err = awaitLeader(t, ms...).Propose(t.Context(), number(0))
		return err == nil
	})
	return index
}

func TestUnfitLeaderYieldsAndComesBack(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		parts []string
		err   error
		idle  bool
		want  Fault
	}{
		{"its log hangs", []string{"log"}, errHangs, false, FaultDisk},
		{"its state hangs", []string{"state"}, errHangs, false, FaultDisk},
		{"its disk hangs while it is idle", []string{"log", "stable", "probe"}, errHangs, true, FaultDisk},
		{"its disk is read-only while it is idle", []string{"log", "stable", "probe"}, syscall.EROFS, true, FaultDisk},
		{"it can store neither entry nor term", []string{"log", "stable"}, syscall.EIO, false, FaultDisk},
		{"it has diverged", []string{"verdict"}, errDiverged, true, FaultDiverged},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f, bad, sound := faultyTrio(t)
			if f.set(bad, tt.err, tt.parts...); !tt.idle {
				bad.Begin(t.Context(), number(0))
			}
			index := commit(t, sound...)
			until(t, "the leader names the fault", func() bool {
				h, _ := awaitLeader(t, sound...).Health()
				return slices.ContainsFunc(h.orNone(), func(m MemberHealth) bool { return m.ID == bad.id && !m.Healthy && m.Fault == tt.want })
			})
			_ = awaitLeader(t, sound...).TransferLeadership(t.Context(), bad.id)
			if commit(t, sound...); bad.IsLeader() || bad.Leader() == bad.id {
				t.Error("it believes that it leads")
			}
			f.set(bad, nil, tt.parts...)
			sees(t, bad, index, 0)
			until(t, "it leads again", func() bool {
				_ = awaitLeader(t, f.members...).TransferLeadership(t.Context(), bad.id)
				return awaitLeader(t, f.members...) == bad
			})
		})
	}
}

func TestLeaderLosesItsLeaseWhenTheFollowersDisksHang(t *testing.T) {
	t.Parallel()
	f, leader, followers := faultyTrio(t)
	for _, m := range followers {
		f.set(m, errHangs, "probe")
	}
	until(t, "nobody claims a leader", func() bool { return leader.Leader() == "" && followers[0].Stalled() && followers[1].Stalled() })
	f.set(followers[0], nil, "probe")
	commit(t, leader, followers[0])
}

// These followers answer heartbeats, as those of earlier releases do while their disks hang.
func TestLeaderThatCannotCommitIsNotHealthy(t *testing.T) {
	t.Parallel()
	f, leader, followers := faultyTrio(t)
	for _, m := range followers {
		f.set(m, syscall.ENOSPC, "log")
	}
	until(t, "the leader knows that it commits nothing", func() bool {
		leader.Begin(t.Context(), number(0))
		h, _ := leader.Health()
		return slices.ContainsFunc(h.orNone(), func(m MemberHealth) bool { return m.Leader && !m.Healthy && m.Fault == FaultStalled })
	})
	f.set(followers[0], nil, "log")
	until(t, "it commits again", func() bool { return !leader.Stalled() })
}

func TestSoleVoterKeepsLeading(t *testing.T) {
	t.Parallel()
	n, f := faultyNetwork(t)
	m := n.start("330000", identity.Voter)
	if err := m.Bootstrap(m.id); err != nil {
		t.Fatal(err)
	}
	term := awaitLeader(t, m).Term()
	f.set(m, errHangs, "log")
	outcome := m.Begin(t.Context(), number(7))
	until(t, "it knows that it commits nothing", m.Stalled)
	leads := m.IsLeader()
	f.set(m, nil, "log")
	if _, _, err := outcome(); err != nil || !leads || m.Term() != term {
		t.Errorf("Propose = %v in term %d, led meanwhile: %t; want it committed in term %d", err, m.Term(), leads, term)
	}

	// Raft panics wherever it cannot store a term.
	f.set(m, syscall.EIO, "log", "stable")
	m.Begin(t.Context(), number(1))
	until(t, "it waits to store the next term", func() bool { return m.raft.State() == raft.Candidate && m.disk.log.hung() != nil })
	m.stop(t, m.Close)
	if _, err := n.tryStart("330000", identity.Voter); !errors.Is(err, syscall.EIO) {
		t.Errorf("Start = %v; want the disk's error", err)
	}
}

func TestOnlyACallWithoutProgressHangs(t *testing.T) {
	t.Parallel()
	var o operation
	hangs := func(ticks int, progress bool) bool {
		return o.run(func() error {
			for range ticks {
				o.tick(progress)
			}
			return o.hung()
		}) != nil
	}
	for range 10 {
		if hangs(hungTicks-1, false) {
			t.Fatal("a backlog of slow calls counts as hung")
		}
	}
	if hangs(10*hungTicks, true) {
		t.Error("a long call that makes progress counts as hung")
	}
	if !hangs(hungTicks, false) || o.hung() != nil {
		t.Error("want a stuck call to count as hung until it returns")
	}
}

// The first follower is Raft's own choice.
func TestHandoverPassesOverAVoterThatCannotLead(t *testing.T) {
	t.Parallel()
	for _, part := range []string{"dead", "probe", "verdict"} {
		t.Run(part, func(t *testing.T) {
			t.Parallel()
			f, leader, followers := faultyTrio(t)
			bad, heir := followers[0], followers[1]
			sees(t, bad, commit(t, f.members...), 0)
			if f.set(bad, syscall.EIO, part); part == "dead" {
				bad.stop(t, bad.Abort)
			}
			until(t, "the sound voter leads", func() bool {
				_ = leader.TransferLeadership(t.Context(), "")
				return awaitLeader(t, leader, heir) == heir
			})
		})
	}
}

func TestRefusedSnapshotIsNotStored(t *testing.T) {
	t.Parallel()
	n, f := faultyNetwork(t)
	leader := n.start("330000", identity.Voter)
	if err := leader.Bootstrap(leader.id); err != nil {
		t.Fatal(err)
	}
	if err := awaitLeader(t, leader).AddNonvoter(t.Context(), "330102-1"); err != nil {
		t.Fatal(err)
	}
	index := propose(t, leader, 7)
	if err := leader.Erase(t.Context(), index); err != nil {
		t.Fatal(err)
	}
	f.set(leader, errDiverged, "snapshot")
	county := n.start("330102")
	until(t, "the snapshot is refused twice", func() bool { return f.hits.Load() > 1 })
	if stored, err := county.snaps.List(); err != nil || len(stored) > 0 || county.fsm.sum() != 0 {
		t.Errorf("%d snapshots, %v, sum %d; want nothing", len(stored), err, county.fsm.sum())
	}
	f.set(leader, nil, "snapshot")
	sees(t, county, index, 7)
	until(t, "a log that ends with a snapshot has its term", func() bool { return county.Condition().LastTerm == leader.Term() })
}
