package integration

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication"
)

// TestCheckMendsACopy: one bit of a copy flips and no backup follows, which would have the copy looked at.
func TestCheckMendsACopy(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	files := o.Backup(t, []byte("config"), []byte("a pack of many blobs"))
	h := o.Holder(t, "330100")
	o.Give(t, h, 1)
	o.Receipt(t, h)

	cfg := config.Config{DataDir: t.TempDir(), Centre: "330100"}
	conn := func(string) (grpc.ClientConnInterface, error) { return h.Conn, nil } // who serves the owner's files
	n := servicetest.Bare(cfg)
	n.Ledger, n.Docs = o.Ledger, h.Store.Docs
	n.Holdings = storage.NewHoldings(cfg, o.Ledger, nil, n.Docs, conn, 2)
	n.Repos = storage.NewRepositories(n.Holdings, n.Incidents, o.Log)
	var err error
	n.Replicator, err = replication.New(replication.Config{Ledger: n.Holdings, Documents: n.Docs, Peers: n.Holdings, OpenStore: n.Holdings.OpenStore,
		CacheDir: cfg.Path("sets")})
	if err != nil {
		t.Fatal(err)
	}
	n.RewireServices(t)
	if err := datadir.WriteFile(cfg.Path("sets", fixture.Owned+".set"), o.Set.Encode()); err != nil { // as the attempt left it that ended with the receipt
		t.Fatal(err)
	}
	copied, err := n.Holdings.Store(fixture.Owned, true)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		storagetest.Put(t, copied, f, o.Files[f.Name])
	}
	pack := filepath.Join(copied.Files.Dir(), "data", files[1].SHA256.Hex()[:2], files[1].SHA256.Hex())
	servicetest.Rot(t, pack)

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.Replicator.Run(ctx) })
	defer running.Wait()
	defer stop()
	caller := rpc.WithCaller(ctx, identity.Peer{Subject: identity.Subject{Code: "330100"}})
	if err := (offsite.BackupsServer{Service: n.Offsite}).Check(&nodepb.CheckRequest{ReadData: true}, &servicetest.Checks{Ctx: caller}); err != nil {
		t.Fatal(err)
	}
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); ; <-tick.C {
		b, err := os.ReadFile(pack)
		if string(b) == string(o.Files[files[1].Name]) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("in the copy lies %q, %v; want the sound pack", b, err)
		}
	}
}
