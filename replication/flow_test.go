package replication_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/replication"
	"dengbei/replication/replicationpb"
)

// TestRunGoesOnAfterAPause: the only line closes in the middle of a file, and opens again.
func TestRunGoesOnAfterAPause(t *testing.T) {
	owner := newCentre(t, "owner-1", nil)
	bk := newBackup()
	files := bk.add(t, owner, sized(3, 4<<20))
	net := newNetwork(owner)
	net.holdings = []replication.Holding{bk.holding()}
	h := newHolder(t, net)
	var left atomic.Int64
	left.Store(5 << 20)
	h.start(t, func(c *replication.Config) {
		c.Streams, c.RetryMin, c.RetryMax = 1, 50*time.Millisecond, time.Hour
		c.Flow = func(_ context.Context, id string, n int) error {
			if id != "owner-1" {
				t.Errorf("asked for a line to %q", id)
			}
			if left.Add(-int64(n)) <= 0 {
				return replication.ErrPaused
			}
			return nil
		}
	})
	until(t, "status paused", func() bool { return h.status(t).State == replication.StatePaused })
	asked, served := owner.asked.Load(), owner.served.Load()
	first := h.status(t).Retry
	until(t, "another attempt", func() bool { return h.status(t).Retry.After(first) })
	if whole, parts := h.store.Held(); whole == 0 || parts == 0 || len(net.confirmed()) > 0 || owner.asked.Load() != asked {
		t.Errorf("%d bytes of files and %d of parts are there, %d receipts, %d files asked for in the pause",
			whole, parts, len(net.confirmed()), owner.asked.Load()-asked)
	}
	left.Store(1 << 40)
	h.r.Again()
	h.confirms(t, 1)
	wantFiles(t, h.store, owner.store, files)
	if more := owner.served.Load() - served; more > 8<<20 {
		t.Errorf("%d bytes were served after the pause; want what was missing", more)
	}
}

func TestServerPauses(t *testing.T) {
	var open atomic.Bool
	client, req := serveZeros(t, 100, replication.ServerConfig{Flow: func(context.Context, string, int) error {
		if open.Load() {
			return nil
		}
		return replication.ErrPaused
	}})
	ask := func() error {
		stream, err := client.Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		_, err = stream.Recv()
		return err
	}
	if err := ask(); status.Code(err) != codes.Unavailable {
		t.Errorf("a fetch in a pause: %v; want %v", err, codes.Unavailable)
	}
	if _, err := client.Prove(t.Context(), &replicationpb.ProveRequest{Repository: repository, Name: "config"}); err != nil {
		t.Errorf("an audit in a pause: %v", err)
	}
	open.Store(true)
	if err := ask(); err != nil {
		t.Errorf("a fetch after it: %v", err)
	}
}

// TestRunKeepsToTheQuota: what fits is held and confirmed, of what does not fit nothing is fetched.
func TestRunKeepsToTheQuota(t *testing.T) {
	owner := newCentre(t, "owner-1", nil)
	bk := newBackup()
	fits := bk.add(t, owner, sized(2, 1000))
	bk.add(t, owner, sized(2, 3000))
	net := newNetwork(owner)
	holding := bk.holding()
	holding.Full, holding.UpTo = true, 1
	net.holdings = []replication.Holding{holding}
	h := newHolder(t, net)
	h.start(t, nil)
	until(t, "status full", func() bool { return h.status(t).State == replication.StateFull })
	if s := h.status(t); !errors.Is(s.LastError, replication.ErrQuota) || s.Sequence != 1 || s.Target != 2 || s.Left != 6000 {
		t.Errorf("status %+v; want 1 of 2, and %v", s, replication.ErrQuota)
	}
	if got := net.confirmed(); len(got) != 1 || got[0].Sequence != 1 || len(h.store.Names()) != len(fits) {
		t.Errorf("receipts %+v, files %q; want one and its files", got, h.store.Names())
	}
	net.mu.Lock()
	net.holdings[0].Full = false
	net.mu.Unlock()
	h.confirms(t, 2)
}

func TestAllot(t *testing.T) {
	holding := func(name string, receipted uint64, sizes ...int64) *replication.Holding {
		h := &replication.Holding{Repository: name, Receipted: receipted}
		for i, size := range sizes {
			h.Manifests = append(h.Manifests, replication.ManifestRef{Sequence: uint64(i) + 1, SizeBytes: size})
		}
		return h
	}
	for _, tt := range []struct {
		name     string
		quota    int64
		holdings []*replication.Holding
		promised map[string]uint64
		want     []uint64
	}{
		{"there is room for all", 100, []*replication.Holding{holding("a", 1, 10, 60), holding("b", 0, 40)}, nil, []uint64{2, 1}},
		{"up to what fits", 50, []*replication.Holding{holding("a", 0, 10, 50, 51)}, nil, []uint64{2}},
		{"nothing fits", 5, []*replication.Holding{holding("a", 0, 10)}, nil, []uint64{0}},
		{"what is confirmed stays", 5, []*replication.Holding{holding("a", 1, 10, 11), holding("b", 0, 1)}, nil, []uint64{1, 0}},
		{"a later backup has released enough", 50, []*replication.Holding{holding("a", 1, 40, 80, 45)}, nil, []uint64{3}},
		{"one that is being fetched keeps its room", 50, []*replication.Holding{holding("a", 0, 30), holding("b", 0, 30)},
			map[string]uint64{"b": 1}, []uint64{0, 1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.promised == nil {
				tt.promised = map[string]uint64{}
			}
			for range 2 { // the second time nothing moves
				replication.Allot(tt.quota, tt.holdings, tt.promised)
				var got []uint64
				for _, h := range tt.holdings {
					got = append(got, h.UpTo)
					if last := h.Manifests[len(h.Manifests)-1].Sequence; h.Full != (h.UpTo < last) {
						t.Errorf("%s is full: %t, up to %d of %d", h.Repository, h.Full, h.UpTo, last)
					}
				}
				if !slices.Equal(got, tt.want) {
					t.Errorf("there is room up to %d; want %d", got, tt.want)
				}
			}
		})
	}
}

// TestRunLeavesAwaitedFiles: of three backups the first two come on carriers, and one of their files never does.
func TestRunLeavesAwaitedFiles(t *testing.T) {
	owner := newCentre(t, "owner-1", nil)
	bk := newBackup()
	first, second := bk.add(t, owner, sized(3, 1<<20)), bk.add(t, owner, sized(1, 100_000))
	newer := bk.add(t, owner, sized(2, 1000))
	net := newNetwork(owner)
	net.holdings = []replication.Holding{bk.holding()}
	h := newHolder(t, net)
	var through atomic.Uint64
	through.Store(2)
	h.start(t, func(c *replication.Config) {
		c.Awaited = func(_ string, sequence uint64) bool { return sequence <= through.Load() }
	})
	until(t, "status awaiting", func() bool { return h.status(t).State == replication.StateAwaiting })
	wantFiles(t, h.store, owner.store, newer)
	if served, s := owner.served.Load(), h.status(t); served > 10_000 || len(net.confirmed()) > 0 || s.LastError != nil {
		t.Errorf("%d bytes served, %d receipts, %v; want the newest backup alone, and no receipt", served, len(net.confirmed()), s.LastError)
	}
	for _, f := range first {
		r, err := owner.store.Open(t.Context(), f.Name)
		if err != nil {
			t.Fatal(err)
		}
		in, err := h.store.Receive(t.Context(), f)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(in, r); errors.Join(err, in.Commit(t.Context()), r.Close()) != nil {
			t.Fatalf("%s was not stored: %v", f.Name, err)
		}
	}
	through.Store(0)
	h.r.Reconsider("")
	h.confirms(t, 3)
	wantFiles(t, h.store, owner.store, second)
	if served := owner.served.Load(); served > 110_000 {
		t.Errorf("%d bytes served; want only the file that no carrier had", served)
	}
}
