package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/deploy/bench/report"
	"dengbei/node/rpc"
	"dengbei/replication"
	"dengbei/replication/manifest"
	"dengbei/replication/replicationpb"
)

// lostBytes is the size of the files that are missing.
const lostBytes = 64 << 10

// reconciliation has a holder find and fetch what its copy lacks.
func (b *bench) reconciliation(ctx context.Context) (err error) {
	t := task{Do: "prepare", Repository: b.path("source"), Manifest: b.path("large"), Files: b.files}
	if _, _, err := children.Run(ctx, t); err != nil {
		return err
	}
	owner, err := b.serve(ctx, ownerCode, b.path("source"), 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, owner.close()) }()
	t.Do, t.Repository, t.Credentials, t.From = "mend", b.path("large"), b.trust.of(holderCode-1), []place{owner.place}
	got, cost, err := children.Run(ctx, t)
	if err != nil {
		return err
	}
	now, err := owner.ask()
	if err != nil {
		return err
	}
	name := fmt.Sprintf("copy of %d files that lacks %d: ", b.files, missing)
	b.out.Add(report.Row{Name: name + "time until it is whole", Ours: got.Seconds, Unit: "s"})
	b.out.Add(report.Row{Name: name + "processor time", Ours: cost.CPU.Seconds(), Unit: "s"})
	b.out.Add(report.Row{Name: name + "peak memory", Ours: got.PeakMiB, Unit: "MiB"})
	b.out.Add(report.Row{Name: name + "traffic", Ours: float64(now.Traffic) / 1024, Unit: "KiB",
		Peer: missing * lostBytes / 1024, PeerName: "the files alone", Ratio: missing * lostBytes / float64(now.Traffic)})
	return nil
}

// prepareLarge makes a copy of very many files, and another repository with those that it lacks. The many are empty, and their names are no
// hashes: nobody reads what a receipt vouches for.
func prepareLarge(ctx context.Context, t task) error {
	source, err := chunkstore.Create(t.Repository)
	if err != nil {
		return err
	}
	held, err := chunkstore.Create(t.Manifest)
	if err != nil {
		return err
	}
	all := make([]manifest.File, 0, t.Files)
	for i := range t.Files {
		id := make([]byte, 8)
		binary.BigEndian.PutUint64(id, uint64(i))
		if i%(t.Files/missing) == 0 && i/(t.Files/missing) < missing {
			content := make([]byte, lostBytes)
			copy(content, id)
			name := chunkstore.Name{Kind: chunkstore.Pack, ID: digest.Of(content)}
			if err := source.PutBytes(ctx, name, content); err != nil {
				return err
			}
			f, err := describe(ctx, source, name)
			if err != nil {
				return err
			}
			all = append(all, f)
			continue
		}
		sum := digest.Of(id)
		name := "data/" + sum.Hex()
		all = append(all, manifest.File{Name: name, SHA256: sum})
		path := filepath.Join(held.Dir(), "data", sum.Hex()[:2], sum.Hex())
		if err := os.WriteFile(path, nil, 0o400); err != nil {
			return err
		}
	}
	var set manifest.Set
	for backup := range slices.Chunk(all, 100_000) { // one manifest does not hold a million
		if _, set, err = manifest.Next(set, repositoryID, "", backup, nil); err != nil {
			return err
		}
	}
	cache := t.Manifest + setSuffix
	if err := os.Mkdir(cache, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(cache, repositoryID+".set"), set.Encode(), 0o600)
}

// registered is a registry in which one backup is registered, of which this centre has confirmed to hold everything.
type registered struct {
	newest replication.ManifestRef
	owner  string
}

func (r registered) Holdings(context.Context) ([]replication.Holding, error) {
	return []replication.Holding{{Repository: repositoryID, Manifests: []replication.ManifestRef{r.newest}, Receipted: r.newest.Sequence}}, nil
}
func (r registered) Manifests(context.Context, string) ([]replication.ManifestRef, error) {
	return []replication.ManifestRef{r.newest}, nil
}
func (r registered) Sources(context.Context, string, uint64) ([]string, error) {
	return []string{r.owner}, nil
}
func (registered) Confirm(context.Context, replication.Receipt) error { return nil }
func (registered) Changed() <-chan struct{}                           { return nil }

// arrivals counts what has come.
type arrivals struct{ files atomic.Int64 }

func (a *arrivals) Received(string, string, manifest.File) { a.files.Add(1) }
func (*arrivals) Damaged(string, string, string)           {}
func (*arrivals) Broke(string)                             {}
func (*arrivals) Missing(string, string, string)           {}
func (*arrivals) Confirmed(replication.Receipt)            {}

// mend tells a holder that its copy lacks something, and waits until it is whole.
func mend(ctx context.Context, t task) (a answer, err error) {
	files, err := chunkstore.Open(t.Repository)
	if err != nil {
		return a, err
	}
	cache := t.Repository + setSuffix
	set, err := readSet(filepath.Join(cache, repositoryID+".set"))
	if err != nil {
		return a, err
	}
	peers, _, _, err := connect(t.Credentials, t.From)
	if err != nil {
		return a, err
	}
	defer peers.Close()
	newest := replication.ManifestRef{Digest: set.Tip(), Sequence: 1, SetRoot: set.Root(), Files: uint64(set.Len()), SizeBytes: set.SizeBytes()}
	set = manifest.Set{}
	var came arrivals
	r, err := replication.New(replication.Config{
		Ledger: registered{newest, t.From[0].ServerID}, Documents: noDocuments{}, Peers: dialled{peers}, CacheDir: cache, Observer: &came,
		OpenStore: func(context.Context, string) (replication.Store, error) { return store{files}, nil },
	})
	if err != nil {
		return a, err
	}
	began := time.Now()
	if err := r.Mend(repositoryID); err != nil {
		return a, err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- r.Run(running) }()
	for tick := time.NewTicker(time.Millisecond); ; <-tick.C {
		if s := r.Status(); len(s) == 1 && s[0].LastError != nil {
			err = s[0].LastError
		} else if ctx.Err() == nil && (came.files.Load() < missing || s[0].State != replication.StateKept) {
			continue
		}
		tick.Stop()
		break
	}
	a.Seconds = time.Since(began).Seconds()
	stop()
	if end := <-ended; !errors.Is(end, context.Canceled) {
		err = errors.Join(err, end)
	}
	return a, errors.Join(err, ctx.Err())
}

// dialled gives replication the connections of a node.
type dialled struct{ *rpc.Peers }

// Dial implements [replication.Peers].
func (d dialled) Dial(_ context.Context, serverID string) (replicationpb.TransferClient, error) {
	conn, err := d.Conn(serverID)
	if err != nil {
		return nil, err
	}
	return replicationpb.NewTransferClient(conn), nil
}
