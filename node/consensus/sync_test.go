package consensus

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/identity"
)

// heldLog is a log store whose disk does with one entry what a test says.
type heldLog struct {
	raft.LogStore
	sync func(*raft.Log) error
}

func (l heldLog) StoreLogs(entries []*raft.Log) error {
	if err := l.sync(entries[0]); err != nil {
		return err
	}
	return l.LogStore.StoreLogs(entries)
}

// A voter that knew of its own removal before the leader had synced it would not stand for election, nor vote for a leader that has lost the entry.
func TestMembershipChangesWhenTheLeaderHasSynced(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	var failing atomic.Bool
	n.adapt = func(c *Config) {
		c.disk = func(store raft.LogStore) raft.LogStore {
			return heldLog{store, func(e *raft.Log) error {
				if c.ServerID == "330000-1" && e.Type == raft.LogConfiguration && failing.Load() {
					return errors.New("the disk fails")
				}
				return nil
			}}
		}
	}
	a, b := n.start("330000", identity.Voter), n.start("330100", identity.Voter)
	if err := a.Bootstrap(a.id); err != nil {
		t.Fatal(err)
	}
	if err := awaitLeader(t, a).AddVoter(t.Context(), b.id); err != nil {
		t.Fatal(err)
	}
	propose(t, a, 7)
	failing.Store(true)
	if err := a.raft.DemoteVoter(raft.ServerID(b.id), 0, 0).Error(); err == nil {
		t.Fatal("the change is made although the disk fails")
	}
	a.stop(t, a.Abort)
	a = n.start("330000", identity.Voter)
	propose(t, awaitLeader(t, a, b), 9)
}

// syncingLeader returns three voters, whose leader has begun to sync the number 9 behind a committed 7, and ends with what it is sent.
func syncingLeader(t *testing.T) (leader *member, followers []*member, index uint64, synced chan<- error, outcome func() (any, uint64, error)) {
	n := newNetwork(t)
	disk := make(chan error, 1)
	var syncing atomic.Bool
	t.Cleanup(func() { close(disk) })
	n.adapt = func(c *Config) {
		c.disk = func(store raft.LogStore) raft.LogStore {
			return heldLog{store, func(e *raft.Log) error {
				if string(e.Data) == string(number(9)) && leader.id == c.ServerID && leader.IsLeader() {
					syncing.Store(true)
					return <-disk
				}
				return nil
			}}
		}
	}
	ms := n.trio()
	leader = awaitLeader(t, ms...)
	followers, index = others(ms, leader), propose(t, leader, 7)+1
	outcome = leader.Begin(t.Context(), number(9))
	until(t, "the leader syncs the entry", syncing.Load)
	return leader, followers, index, disk, outcome
}

func TestNothingIsCommittedBeforeTheLeaderHasSynced(t *testing.T) {
	t.Parallel()
	leader, followers, index, synced, outcome := syncingLeader(t)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := followers[0].WaitApplied(ctx, index); err == nil || leader.raft.CommitIndex() >= index {
		t.Error("the entry is committed before the leader has synced it")
	}
	synced <- nil
	if _, at, err := outcome(); err != nil || at != index {
		t.Fatalf("Propose = entry %d, %v; want %d", at, err, index)
	}
	for _, m := range followers {
		sees(t, m, index, 16)
	}
}

// An entry that the leader's own disk refused is applied nowhere, and all come to the same state.
func TestEntriesThatTheLeaderLoses(t *testing.T) {
	t.Parallel()
	leader, followers, _, synced, outcome := syncingLeader(t)
	term := leader.Term()
	synced <- errors.New("the disk fails")
	if _, _, err := outcome(); !errors.Is(err, ErrOutcomeUnknown) {
		t.Fatalf("Propose = %v; want ErrOutcomeUnknown", err)
	}
	all := append(followers, leader)
	until(t, "a later term has begun", func() bool { return awaitLeader(t, all...).Term() > term })
	index := propose(t, awaitLeader(t, all...), 100)
	for _, m := range all {
		sees(t, m, index, 107)
	}
}
