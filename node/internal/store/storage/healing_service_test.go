package storage_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/rpc"
)

// One flipped bit must not cost the rest of a pack: the damaged file stays until a sound one takes its place.
func TestHealLeavesADamagedFileWhereItIs(t *testing.T) {
	t.Parallel()
	errRead := errors.New("a blob in it cannot be read")
	for _, tt := range []struct {
		name   string
		has    bool // the holder has a sound copy
		away   int64
		err    error
		behind bool // the quorum is away: there may be holders that this replica does not know
		closed bool
	}{
		{"a holder has it", true, 0, nil, false, false},
		{"the holder does not answer", true, 1 << 40, rpc.ErrAway, false, false},
		{"nobody that is known here has it", false, 0, rpc.ErrAway, true, false},
		{"nobody has it", false, 0, rpc.ErrLost, false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			o := storagetest.NewLeader(t)
			h := o.Holder(t, "330100")
			pack := o.Backup(t, []byte("config"), []byte("a pack of many blobs"))[1]
			if tt.has {
				o.Give(t, h, 1)
			}
			h.Away.Store(tt.away)
			if _, err := o.Docs.PutBytes(fixture.Owned, o.Chain[0]); err != nil {
				t.Fatal(err)
			}
			store, err := o.Holdings.Store(fixture.Owned, true)
			if err != nil {
				t.Fatal(err)
			}
			name := chunkstore.Name{Kind: chunkstore.Pack, ID: pack.SHA256}
			path := filepath.Join(store.Files.Dir(), "data", pack.SHA256.Hex()[:2], pack.SHA256.Hex())
			if err := os.WriteFile(path, []byte("a pack of many blobS"), 0o400); err != nil {
				t.Fatal(err)
			}
			if tt.behind {
				if err := o.Raft.Close(); err != nil {
					t.Fatal(err)
				}
			}
			err = o.Repos.Healer.Heal(t.Context(), fixture.Owned, name, errRead)
			if !errors.Is(err, tt.err) || err != nil && !errors.Is(err, errRead) {
				t.Errorf("Heal = %v; want %v", err, tt.err)
			}
			want := "a pack of many blobs"
			if tt.err != nil {
				want = "a pack of many blobS"
			}
			if got, err := os.ReadFile(path); err != nil || string(got) != want {
				t.Errorf("in its place lies %q, %v; want %q", got, err, want)
			}
			if why, err := o.Repos.Closed(fixture.Owned); err != nil || (why != "") != tt.closed {
				t.Errorf("closed because of %q, %v; want closed: %t", why, err, tt.closed)
			}
			if left, err := store.Files.Damaged(); err != nil || len(left) > 0 {
				t.Errorf("%v lie aside, %v", left, err)
			}
		})
	}
}

// What is wrong with this machine makes no record a lost one: the holder has a sound copy.
func TestHealWithATroubleOfItsOwn(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	pack := o.Backup(t, []byte("config"), []byte("a pack"))[1]
	o.Give(t, o.Holder(t, "330100"), 1)
	if _, err := o.Docs.PutBytes(fixture.Owned, o.Chain[0]); err != nil {
		t.Fatal(err)
	}
	store, err := o.Holdings.Store(fixture.Owned, true)
	if err != nil {
		t.Fatal(err)
	}
	tmp := filepath.Join(store.Files.Dir(), "tmp")
	if err := errors.Join(os.RemoveAll(tmp), os.WriteFile(tmp, nil, 0o600)); err != nil { // as a disk that takes no writes any more
		t.Fatal(err)
	}
	err = o.Repos.Healer.Heal(t.Context(), fixture.Owned, chunkstore.Name{Kind: chunkstore.Pack, ID: pack.SHA256}, fs.ErrNotExist)
	if err == nil || errors.Is(filestore.Unreadable(err), rpc.ErrLost) {
		t.Errorf("Heal = %v; want an error that does not say that the file is lost", err)
	}
	if why, err := o.Repos.Closed(fixture.Owned); err != nil || why != "" {
		t.Errorf("closed because of %q, %v", why, err)
	}
}

// A file may be named in a manifest that a centre has which does not answer.
func TestHealBehindAGap(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	h := o.Holder(t, "330100")
	pack := o.Backup(t, []byte("config"), []byte("a pack"))[1]
	h.Away.Store(1 << 40)
	err := o.Repos.Healer.Heal(t.Context(), fixture.Owned, chunkstore.Name{Kind: chunkstore.Pack, ID: pack.SHA256}, fs.ErrNotExist)
	if !errors.Is(err, rpc.ErrAway) {
		t.Errorf("Heal = %v; want ErrAway", err)
	}
}

// A node that has no file descriptor left calls nothing damaged. Not parallel: the limit is the process's.
func TestWhatCannotBeOpenedIsNotDamaged(t *testing.T) {
	// Not parallel: it lowers the limit on open files of the whole process.
	files, err := chunkstore.Create(filepath.Join(t.TempDir(), fixture.Owned))
	if err != nil {
		t.Fatal(err)
	}
	docs, err := filestore.OpenDocuments(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := filestore.RepairingStore{Store: &filestore.Store{ID: fixture.Owned, Files: files, Docs: docs}}
	pack := fixture.FileOf(t, "data/"+digest.Of([]byte("sound")).Hex(), []byte("sound"))
	storagetest.Put(t, s.Store, pack, []byte("sound"))
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	_, ok, err := s.Has(t.Context(), pack.Name)
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if ok || !errors.Is(err, syscall.EMFILE) {
		t.Errorf("Has = %t, %v; want EMFILE", ok, err)
	}
	if _, ok, err := s.Has(t.Context(), pack.Name); !ok || err != nil {
		t.Errorf("after that Has = %t, %v; want it sound", ok, err)
	}
}

// The registry has the config and the keys: no holder is needed for them.
func TestHealTakesTheConfigFromTheRegistry(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	o.Backup(t, []byte("config"))
	if _, err := o.Docs.PutBytes(fixture.Owned, o.Chain[0]); err != nil {
		t.Fatal(err)
	}
	store, err := o.Holdings.Store(fixture.Owned, true)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(store.Files.Dir(), "config")
	if err := os.WriteFile(path, []byte("cOnfig"), 0o400); err != nil {
		t.Fatal(err)
	}
	if err := o.Repos.Healer.Heal(t.Context(), fixture.Owned, chunkstore.Name{Kind: chunkstore.Config}, fs.ErrNotExist); err != nil {
		t.Errorf("Heal = %v", err)
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != "config" {
		t.Errorf("the config is %q, %v", got, err)
	}
}
