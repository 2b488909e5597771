package integration

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication"
)

func TestCopiesSayWhatTheyLack(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	o.Backup(t, []byte("config"), []byte("one"))
	held := o.Holder(t, "330100")
	o.Holder(t, "330200")
	o.Receipt(t, held)
	o.Backup(t, []byte("two"))
	o.Backup(t, []byte("three"))
	own := rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: "330000"}})
	r, err := offsite.TransportServer{Service: o.Offsite}.Copies(own, &nodepb.CopiesRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.GetCopies()) != 2 {
		t.Fatalf("copies %v; want two, one of them not begun", r.GetCopies())
	}
	for i, want := range []*nodepb.OffsiteCopy{{Centre: "330100", Sequence: 1, BehindRecords: 2}, {Centre: "330200", BehindRecords: 3}} {
		got := r.GetCopies()[i]
		if got.GetCentre() != want.GetCentre() || got.GetSequence() != want.GetSequence() || got.GetNewest() != 3 ||
			got.GetBehindRecords() != want.GetBehindRecords() || got.GetBehindSinceMillis() == 0 || got.GetProgress() != nil {
			t.Errorf("copy %v; want %v, since when, and that it did not answer", got, want)
		}
	}

	atOnce := func() []*nodepb.OffsiteCopy {
		r, err := offsite.TransportServer{Service: o.Offsite}.Copies(own, &nodepb.CopiesRequest{AtOnce: true})
		if err != nil {
			t.Fatal(err)
		}
		return r.GetCopies()
	}
	if c := atOnce()[0]; c.GetNewest() != 3 || c.GetBehindRecords() != 0 || !o.Offsite.LagWasAsked() {
		t.Errorf("before a count: %v; want it to lag, and a count to be asked for", c)
	}
	if err := o.Offsite.NoteLag(t.Context(), time.UnixMilli(r.GetCopies()[1].GetBehindSinceMillis()).Add(time.Hour)); err != nil || o.Offsite.Lag() != time.Hour {
		t.Errorf("lag %s, %v; want that of the oldest record", o.Offsite.Lag(), err)
	}
	o.Receipt(t, held)
	o.Backup(t, []byte("four"))
	if c := atOnce(); c[0].GetSequence() != 3 || c[0].GetBehindRecords() != 0 || c[1].GetNewest() != 4 || c[1].GetBehindRecords() != 3 || !c[1].GetBehindMore() {
		t.Errorf("after a count: %v; want no figures of the copy that got on, and 3 records or more of the other", c)
	}
}

func TestWhoIsNotNeededDoesNotLag(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	o.Backup(t, []byte("config"), []byte("one"))
	for _, code := range []string{"330100", "330200", "330300"} {
		o.Holder(t, code)
	}
	if copies, err := o.Offsite.CopiesAskedFor(); err != nil || len(copies) != 2 {
		t.Errorf("copies = %v, %v; want the two that the class needs", copies, err)
	}
}

// TestHolderSaysWhyItWaits: a holder has no room for an owner, then its line is paused. Only the owner learns of either.
func TestHolderSaysWhyItWaits(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	o.Backup(t, []byte("config"), []byte("one"))
	source := o.Holder(t, "330100") // serves what an owner would
	o.Give(t, source, 1)
	conn := func(string) (grpc.ClientConnInterface, error) { return source.Conn, nil }
	for _, tt := range []struct {
		name  string
		state replication.State
		due   string
		cfg   config.Config
		pause bool
	}{
		{"quota", replication.StateFull, "quota", config.Config{Quotas: []config.Quota{{Bytes: 5}}}, false},
		{"pause", replication.StatePaused, "pause", config.Config{}, true},
		{"calendar", replication.StatePaused, "", config.Config{Links: []config.Link{{Closed: true}}}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := tt.cfg
			cfg.DataDir, cfg.Centre = t.TempDir(), "330100"
			n := servicetest.Bare(cfg)
			n.Ledger, n.Docs = o.Ledger, source.Store.Docs
			n.Holdings = storage.NewHoldings(cfg, o.Ledger, nil, n.Docs, conn, 2)
			var err error
			if n.Links, err = links.Open(cfg.Path("paused-links.json"), cfg.Links); err != nil {
				t.Fatal(err)
			}
			n.Replicator, err = replication.New(replication.Config{Ledger: n.Holdings, Documents: n.Docs, Peers: n.Holdings, OpenStore: n.Holdings.OpenStore,
				CacheDir: cfg.Path("sets"), Flow: func(ctx context.Context, serverID string, bytes int) error {
					return offsite.FetchFlow(ctx, n.Links, serverID, bytes)
				}})
			if err != nil {
				t.Fatal(err)
			}
			n.RewireServices(t)
			as := func(code string) context.Context {
				return rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: code, Account: "operator"}})
			}
			s := offsite.TransportServer{Service: n.Offsite}
			if tt.pause {
				if _, err := s.Pause(as("330000"), &nodepb.PauseRequest{Centre: "330000"}); !errors.Is(err, rpc.ErrDenied) {
					t.Errorf("another centre pauses: %v; want %v", err, rpc.ErrDenied)
				}
				if r, err := s.Pause(as("330100"), &nodepb.PauseRequest{Centre: "330000", Reason: "works on the line"}); err != nil || len(r.GetPauses()) != 1 {
					t.Fatalf("Pause = %v, %v", r, err)
				}
			}
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { n.Replicator.Run(ctx) })
			defer running.Wait()
			defer stop()
			tick := time.NewTicker(5 * time.Millisecond)
			defer tick.Stop()
			for deadline := time.Now().Add(time.Minute); ; <-tick.C {
				r, err := s.Progress(as("330000"), &nodepb.ProgressRequest{})
				if err != nil {
					t.Fatal(err)
				}
				if len(r.GetCopies()) == 1 && r.GetCopies()[0].GetState() == string(tt.state) && r.GetCopies()[0].GetReason() != "" {
					break
				}
				if time.Now().After(deadline) {
					t.Fatalf("the holder says %v; want %s and why", r, tt.state)
				}
			}
			if r, err := s.Progress(as("330200"), &nodepb.ProgressRequest{}); err != nil || len(r.GetCopies()) != 0 {
				t.Errorf("another centre learns %v, %v", r, err)
			}
			items, err := n.Offsite.DuePauses(time.Now(), time.Now())
			if err != nil || (len(items) == 1) != (tt.due != "") || len(items) == 1 && items[0].GetKind() != tt.due {
				t.Errorf("due are %v, %v; want %q", items, err, tt.due)
			}
		})
	}
}

// TestOwnersAreNeverHeldUp: what an owner asks of a holder is for a restore.
func TestOwnersAreNeverHeldUp(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	o.Holder(t, "330100")
	var err error
	if o.Links, err = links.Open(o.Config.Path("paused-links.json"), []config.Link{{Closed: true}}); err != nil {
		t.Fatal(err)
	}
	o.RewireServices(t)
	for code, paused := range map[string]bool{"330000": false, "330100": true} {
		err := o.Offsite.ServeFlow(rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: code}}), fixture.Owned, 1<<30)
		if errors.Is(err, replication.ErrPaused) != paused || err != nil && !strings.Contains(err.Error(), "configuration") {
			t.Errorf("%s asks for files of %s: %v; want it paused: %t", code, fixture.Owned, err, paused)
		}
	}
}
