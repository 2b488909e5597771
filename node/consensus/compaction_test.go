package consensus

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/identity"
)

// fill appends entries of a size that change no sum, and then one that adds 1.
func fill(t *testing.T, leader *member, entries, size int) (index uint64) {
	t.Helper()
	for range entries {
		if _, _, err := leader.Propose(t.Context(), make([]byte, size)); err != nil {
			t.Fatal(err)
		}
	}
	return propose(t, leader, 1)
}

func TestLogIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	const limit, each = 1 << 20, 32 << 10
	n := newNetwork(t)
	n.adapt = func(c *Config) { c.TrailingLogs, c.MaxLogBytes = 0, limit }
	ms := n.trio()
	size := func(m *member) (sum int) {
		var e raft.Log
		for i := m.raft.LastIndex(); m.store.GetLog(i, &e) == nil; i-- {
			sum += len(e.Data)
		}
		return sum
	}
	away := others(ms, awaitLeader(t, ms...))[0]
	away.stop(t, away.Abort)
	ms = others(ms, away)

	// A cut keeps the entries that a member has not applied, and they can exceed the bound until the next cut. So no member lags far here.
	const rounds = 40
	for round := range uint64(rounds) {
		index := fill(t, awaitLeader(t, ms...), 5*limit/each/rounds, each)
		for _, m := range ms {
			sees(t, m, index, round+1)
		}
	}

	for _, m := range ms {
		until(t, "the log of "+m.id+" is within its bound", func() bool { return size(m) <= limit })
		if got := size(m); got < limit/4 {
			t.Errorf("%s has kept %d bytes of its log; want about half of %d at least", m.id, got, limit)
		}
	}
	back := n.start(away.id[:6], identity.Voter)
	until(t, "who missed what was cut has the state", func() bool { return back.fsm.sum() == rounds })
}

// thinLine carries 2 MB in a second, and breaks after so many bytes.
type thinLine struct {
	net.Conn
	thin *atomic.Bool
	left int
}

func (c *thinLine) Write(b []byte) (int, error) {
	if !c.thin.Load() {
		return c.Conn.Write(b)
	}
	if c.left -= len(b); c.left < 0 {
		return 0, errors.New("the line broke")
	}
	time.Sleep(time.Duration(len(b)) * time.Second / 2e6)
	return c.Conn.Write(b)
}

func TestMemberCatchesUpOverALineThatBreaks(t *testing.T) {
	t.Parallel()
	var thin atomic.Bool
	n := newNetwork(t)
	n.adapt = func(c *Config) {
		dial := c.Dial
		c.TrailingLogs, c.Dial = 0, func(ctx context.Context, id string) (net.Conn, error) {
			conn, err := dial(ctx, id)
			if err != nil {
				return nil, err
			}
			return &thinLine{Conn: conn, thin: &thin, left: 1 << 20}, nil
		}
	}
	ms := n.trio()
	away := others(ms, awaitLeader(t, ms...))[0]
	away.stop(t, away.Abort)
	fill(t, awaitLeader(t, others(ms, away)...), 48, 64<<10)
	thin.Store(true)
	back := n.start(away.id[:6], identity.Voter)
	until(t, "the member has three times what the line carries between two breaks", func() bool { return back.fsm.sum() == 1 })
}

func TestNoSnapshotWhileTheLogIsReplayed(t *testing.T) {
	kept := openSum(t, filepath.Join(t.TempDir(), "sum.json"))
	logs := []*raft.Log{{Index: 1, Data: number(1)}, {Index: 2, Data: number(2)}}
	kept.ApplyBatch(logs)
	f := newCountingFSM(kept, kept.applied)
	for i, want := range []error{raft.ErrNothingNewToSnapshot, nil} {
		f.ApplyBatch(logs[i : i+1])
		if _, err := f.Snapshot(); !errors.Is(err, want) {
			t.Errorf("Snapshot at entry %d of a state at 2: %v; want %v", i+1, err, want)
		}
	}
}
