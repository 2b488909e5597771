package storage_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// The index still names the blobs of packs that are gone: what is handed in again must not be taken for stored.
func TestSnapshotCountsOnNoLostPack(t *testing.T) {
	t.Parallel()
	for _, has := range []bool{true, false} {
		t.Run(fmt.Sprintf("a holder has it: %t", has), func(t *testing.T) {
			t.Parallel()
			o, ctx := storagetest.NewLeader(t), t.Context()
			h := o.Holder(t, "330100")
			dir, text := t.TempDir(), []byte("a title deed")
			if err := os.Mkdir(filepath.Join(dir, "data"), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "data", "正文.txt"), text, 0o600); err != nil {
				t.Fatal(err)
			}
			rec := fixture.Submission(string(text)).Records[0]
			digests, err := intake.WriteBag(dir, &rec, intake.BagInfo{Submission: digest.Of(text), Registrant: "330000/unit", At: time.Unix(0, 0)})
			if err != nil {
				t.Fatal(err)
			}
			bags := []storage.Bag{{Submission: digest.Of(text), Path: "/records/0", Dir: dir, Digests: digests}}
			snapshot := func(register func(*testing.T, *registrypb.Manifest)) (*storage.Repository, *storage.Snapshot, error) {
				t.Helper()
				own, err := o.Repos.Class(ctx, "permanent")
				if err != nil {
					t.Fatal(err)
				}
				s, err := storagetest.SnapshotInto(t, o.Repos, own, storage.Batch{Bags: bags}, register)
				return own, s, err
			}
			own, _, err := snapshot(o.Register)
			if err != nil {
				t.Fatal(err)
			}
			set, gap, err := o.Repos.RegisteredSet(ctx, own.ID)
			if err := errors.Join(gap, err); err != nil {
				t.Fatal(err)
			}
			for f := range set.Files() {
				if !strings.HasPrefix(f.Name, "data/") {
					continue
				}
				path := filepath.Join(own.Files.Dir(), "data", f.Name[5:7], f.Name[5:])
				b, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				if has {
					storagetest.Put(t, h.Store, f, b)
				}
				if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
			}
			_, _, err = snapshot(nil)
			if has {
				if err != nil {
					t.Errorf("Snapshot = %v; want the packs fetched", err)
				}
				return
			}
			if !errors.Is(err, rpc.ErrLost) {
				t.Errorf("Snapshot that counts on a lost pack = %v; want ErrLost", err)
			}
			next, second, err := snapshot(nil)
			if err != nil {
				t.Fatal(err)
			}
			if next.ID != "330000-permanent-2" {
				t.Errorf("after that it went to %s; want the next repository", next.ID)
			}
			if _, _, err := (storedbag.BagCheck{Repo: next.Repo}).Run(ctx, second.Snapshot, bags[0].Path, digests); err != nil {
				t.Errorf("the next repository does not hold all of it: %v", err)
			}
		})
	}
}

// One rotten or missing document must not make a repository unusable.
func TestRegisteredSetMendsItsDocuments(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		away int64
		has  int // manifests at the holder
		gap  error
	}{
		{"a holder has them", 0, 3, nil},
		{"the holder does not answer", 1 << 40, 3, rpc.ErrAway},
		{"nobody has the rotten one", 0, 1, rpc.ErrLost},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := storagetest.NewLeader(t)
			h := o.Holder(t, "330100")
			for _, content := range []string{"config", "one", "two"} {
				o.Backup(t, []byte(content))
			}
			o.Give(t, h, tt.has)
			// The first is missing, the second rotten.
			for _, text := range o.Chain[1:] {
				if _, err := o.Docs.PutBytes(fixture.Owned, text); err != nil {
					t.Fatal(err)
				}
			}
			rotten := digest.Of(o.Chain[1])
			if err := os.WriteFile(o.Docs.Path(fixture.Owned, rotten), []byte("rot"), 0o600); err != nil {
				t.Fatal(err)
			}
			h.Away.Store(tt.away)
			set, gap, err := o.Repos.RegisteredSet(t.Context(), fixture.Owned)
			if err != nil || !errors.Is(gap, tt.gap) {
				t.Fatalf("registeredSet: gap %v, %v; want %v", gap, err, tt.gap)
			}
			if gap != nil {
				return
			}
			if set.Root() != o.Set.Root() {
				t.Errorf("the set has %d files; want the %d registered ones", set.Len(), o.Set.Len())
			}
			if _, err := o.Docs.Get(fixture.Owned, rotten); err != nil {
				t.Errorf("the rotten document is still that: %v", err)
			}
		})
	}
}

// The index of a repository with lost packs still names their blobs: what is handed in again must go elsewhere.
func TestClassPassesOverAClosedRepository(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	o.Repository(t, 2, &registrypb.RepositoryFile{Name: "config", Content: []byte("another")})
	if err := o.Repos.Close(fixture.Owned, "a pack is lost"); err != nil {
		t.Fatal(err)
	}
	// The second one has no password here, which says that it was chosen.
	if _, err := o.Repos.Class(t.Context(), "standard"); !errors.Is(err, rpc.ErrRecovering) || !strings.Contains(err.Error(), "330000-standard-2") {
		t.Errorf("Class = %v; want the next repository of the class", err)
	}
}
