package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// lossKind is a kind of file of one backup that goes missing.
type lossKind struct {
	name   string
	needed bool // by the backup's record
	rots   bool // a bit flips in the record's content, and the file stays
}

var (
	manifestLoss = lossKind{name: "manifest"}
	dataLoss     = lossKind{name: "data pack", needed: true}
	lossKinds    = []lossKind{manifestLoss, {name: "snapshot", needed: true}, {name: "index"}, dataLoss, {name: "tree pack", needed: true},
		{name: "rotten pack", needed: true, rots: true}}
)

// forEachLoss crosses each kind of file with where it goes missing.
func forEachLoss(t *testing.T, test func(t *testing.T, kind lossKind, everywhere bool)) {
	t.Parallel()
	for _, kind := range lossKinds {
		for where, everywhere := range map[string]bool{"at the owner": false, "everywhere": true} {
			t.Run(kind.name+" "+where, func(t *testing.T) {
				t.Parallel()
				test(t, kind, everywhere)
			})
		}
	}
}

// largeText is content that gets a pack of its own, apart from the trees.
func largeText(seed byte, word string) string {
	b := noise(seed, 600<<10)
	for i := range b {
		b[i] = 'a' + b[i]%16
	}
	return word + " " + string(b)
}

// fileOf returns the file of a kind that the backup of a record has brought, and where in it the record's content lies.
func (n *Node) fileOf(t *testing.T, rec *registrypb.Record, kind lossKind) (name string, offset int64) {
	t.Helper()
	m, err := n.ledger.State().Manifest(rec.GetRepository(), rec.GetManifestSequence())
	fixture.Must(t, err)
	text, err := n.base.Repos.Document(t.Context(), rec.GetRepository(), m.GetDigest())
	fixture.Must(t, err)
	doc, err := manifest.Parse(text)
	fixture.Must(t, err)

	switch kind.name {
	case "manifest":
		return filestore.DocumentName(digest.Of(text)), 0
	case "snapshot":
		return "snapshots/" + rec.GetSnapshot(), 0
	case "index":
		return doc.Added[slices.IndexFunc(doc.Added, func(f manifest.File) bool { return strings.HasPrefix(f.Name, "index/") })].Name, 0
	}

	own, err := n.base.Repos.Registered(t.Context(), rec.GetRepository())
	fixture.Must(t, err)
	var tree, content repository.Location
	fixture.Must(t, storage.EachBlob(t.Context(), own.Repo, rec, func(places []repository.Location) error {
		l := places[0]
		if !slices.ContainsFunc(doc.Added, func(f manifest.File) bool { return f.Name == l.Pack.String() }) {
			return nil
		}
		if l.Blob.Type == repository.TreeBlob {
			tree = l
		} else if l.Blob.Length > content.Blob.Length {
			content = l
		}
		return nil
	}))
	if tree.Pack == content.Pack {
		t.Fatalf("trees and content of %s share a pack", rec.GetNumber())
	}
	if kind.name == "tree pack" {
		return tree.Pack.String(), 0
	}
	return content.Pack.String(), int64(content.Blob.Offset + content.Blob.Length/2)
}

// pathOf returns where a file of a repository lies at a centre.
func (n *Node) pathOf(t *testing.T, id, name string) string {
	t.Helper()
	if d, ok := filestore.DocumentDigest(name); ok {
		return n.docs.Path(id, d)
	}
	file, err := chunkstore.ParseName(name)
	fixture.Must(t, err)

	dir := n.base.Holdings.Volumes.Location(id, !strings.HasPrefix(id, n.cfg.Centre))
	if file.Kind == chunkstore.Pack {
		return filepath.Join(dir, "data", file.ID.Hex()[:2], file.ID.Hex())
	}
	return filepath.Join(dir, name)
}

// spoil takes a file of a record's backup from some centres, of which the first is its owner. It returns the file's name.
func spoil(t *testing.T, rec *registrypb.Record, kind lossKind, centres ...*Node) string {
	t.Helper()
	name, _ := centres[0].fileOf(t, rec, kind)
	prepareSpoil(t, rec, kind, centres...)()
	return name
}

// prepareSpoil looks the file up while the repository is sound.
func prepareSpoil(t *testing.T, rec *registrypb.Record, kind lossKind, centres ...*Node) (spoil func()) {
	t.Helper()
	name, offset := centres[0].fileOf(t, rec, kind)
	return func() {
		for _, n := range slices.Backward(centres) { // the owner last, or it would fetch the file again
			if path := n.pathOf(t, rec.GetRepository(), name); kind.rots {
				servicetest.RotAt(t, path, offset)
			} else {
				fixture.Must(t, os.Remove(path))
			}
		}
		centres[0].base.Repos.Forget(rec.GetRepository())
	}
}

// readBack reads a record as a restore does, which is also how damage is found.
func (n *Node) readBack(ctx context.Context, rec *registrypb.Record) error {
	rec, err := n.ledger.State().RecordBySeq(rec.GetSeq())
	if err != nil {
		return err
	}
	bag, err := n.base.Repos.OpenBag(ctx, rec)
	if err != nil {
		return err
	}
	return n.base.Repos.Whole(ctx, rec, bag.Want)
}

func (n *Node) current(t *testing.T, rec *registrypb.Record) *registrypb.Record {
	t.Helper()
	rec, err := n.ledger.State().RecordBySeq(rec.GetSeq())
	fixture.Must(t, err)
	return rec
}

// notice has the owner find the damage of a record's backup, and do what its job does then.
func (w *orderNetwork) notice(t *testing.T, rec *registrypb.Record) {
	t.Helper()
	_ = w.readBack(t.Context(), rec) // it fails if the file is nowhere
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	w.settle(t)
}

// silence has a holder answer no call of the owner, until the returned function is called.
func (w *orderNetwork) silence(n *Node) (end func()) {
	before := w.dial
	w.dial = func(id string) (grpc.ClientConnInterface, error) {
		if id == n.serverID {
			return nil, errors.New("no route")
		}
		return before(id)
	}
	return func() { w.dial = before }
}

// wantCopies fails unless a record can be read and has so many off-site copies, or with -1 is lost and has none.
func (w *orderNetwork) wantCopies(t *testing.T, rec *registrypb.Record, want int) {
	t.Helper()
	rec = w.current(t, rec)
	copies, err := w.ledger.State().OffsiteCopies(rec)
	fixture.Must(t, err)

	lost, unreadable := rec.GetLostAtMillis() != 0, w.readBack(t.Context(), rec)
	if lost != (want < 0) || (unreadable != nil) != lost || w.losses.Has(rec.GetNumber()) != lost || len(copies) != max(want, 0) {
		t.Errorf("%s: lost %t, %d copies, read: %v; want %d copies", rec.GetNumber(), lost, len(copies), unreadable, want)
	}
}
