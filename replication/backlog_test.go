package replication_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/replication"
)

// assign adds a repository whose name ends in its priority. The more urgent, the larger.
func (n *network) assign(t *testing.T, owner string, priority int, turnMillis int64) {
	b := &backup{name: fmt.Sprint("330102-permanent-", priority), rng: rand.New(rand.NewPCG(1, uint64(priority)))}
	b.add(t, n.sources[0], sized(20/priority/priority, 10_000))
	h := b.holding()
	h.Owner, h.Manifests[0].Priority, h.Manifests[0].TurnMillis = owner, priority, turnMillis
	n.mu.Lock()
	n.holdings = append(n.holdings, h)
	n.mu.Unlock()
	select {
	case n.changed <- struct{}{}:
	default:
	}
}

func (n *network) wantOrder(t *testing.T, want string) {
	t.Helper()
	until(t, "receipts "+want, func() bool { return len(n.confirmed()) >= len(want) })
	got := ""
	for _, r := range n.confirmed() {
		got += r.Repository[len(r.Repository)-1:]
	}
	if got != want {
		t.Errorf("copied in the order %s; want %s", got, want)
	}
}

// The owner resumes without telling the holder, whose repositories all back off. Then the least urgent arrives.
func TestBacklogGoesByPriority(t *testing.T) {
	var open atomic.Bool
	net := newNetwork(newCentre(t, "owner-1", nil))
	h := newHolder(t, net)
	h.start(t, func(c *replication.Config) {
		c.RetryMin = time.Hour
		c.Flow = func(context.Context, string, int) error {
			if !open.Load() {
				return replication.ErrPaused
			}
			return nil
		}
	})
	for i, priority := range []int{3, 2, 1} {
		net.assign(t, "a", priority, 0)
		until(t, "all paused", func() bool {
			return len(slices.DeleteFunc(h.r.Status(), func(s replication.Status) bool { return s.State != replication.StatePaused })) > i
		})
	}
	open.Store(true)
	net.assign(t, "a", 4, 0)
	net.wantOrder(t, "1234")
}

func TestOldBackupGoesBeforeNewUrgentOne(t *testing.T) {
	net := newNetwork(newCentre(t, "owner-1", nil))
	net.assign(t, "a", 1, 2000)
	net.assign(t, "a", 2, 1000)
	newHolder(t, net).start(t, nil)
	net.wantOrder(t, "21")
}

func TestUrgentBackupPreempts(t *testing.T) {
	for owner, parallel := range map[string]int{"a": 2, "b": 1} {
		var began atomic.Bool
		net := newNetwork(newCentre(t, "owner-1", nil))
		net.assign(t, "a", 3, 0)
		newHolder(t, net).start(t, func(c *replication.Config) {
			c.Parallel = parallel
			c.Flow = func(ctx context.Context, _ string, _ int) error {
				if !began.Swap(true) {
					<-ctx.Done()
				}
				return ctx.Err()
			}
		})
		until(t, "the first attempt", began.Load)
		net.assign(t, owner, 1, 0)
		net.wantOrder(t, "13")
	}
}

func TestFailingUrgentBackupBlocksNoOther(t *testing.T) {
	net := newNetwork(newCentre(t, "owner-1", nil))
	net.assign(t, "a", 1, 0)
	net.holdings[0].Manifests[0].Files++
	net.assign(t, "a", 2, 0)
	newHolder(t, net).start(t, nil)
	net.wantOrder(t, "2")
}
