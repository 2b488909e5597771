package consensus

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"dengbei/node/durable"
)

// Raft keeps a checksum of a snapshot's content, and none of its meta.json, which has the membership. It passes over a snapshot whose
// meta.json it cannot read.
const (
	metaFile    = "meta.json"
	metaSumFile = "meta.sha256"
)

// snapshotRemedy is for a member that cannot start from its newest snapshot.
const snapshotRemedy = "move raft, state and catalogue.db* out of the data directory, keep them, and start the node: it gets the registry from the leader"

// summedSnapshots adds a checksum to each snapshot that it makes.
type summedSnapshots struct {
	raft.SnapshotStore
	dir string // of the member
}

// Create implements [raft.SnapshotStore].
func (s summedSnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(v, index, term, c, at, t)
	if err != nil {
		return nil, err
	}
	return summedSink{sink, s.path(sink.ID())}, nil
}

func (s summedSnapshots) path(id string) string { return filepath.Join(s.dir, "snapshots", id) }

type summedSink struct {
	raft.SnapshotSink
	dir string
}

// Close implements [raft.SnapshotSink].
func (s summedSink) Close() error {
	err := s.SnapshotSink.Close()
	if err == nil {
		_ = checkMeta(s.dir) // which writes the checksum; the snapshot counts without it
	}
	return err
}

// checkMeta checks the description of the snapshot in dir. One without a checksum, as from an earlier release, gets it.
func checkMeta(dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, metaFile))
	if err != nil {
		return err
	}
	var meta SnapshotMeta
	if err := json.Unmarshal(text, &meta); err != nil {
		return err
	}
	if meta.ID != filepath.Base(dir) || !strings.HasPrefix(meta.ID, fmt.Sprintf("%d-%d-", meta.Term, meta.Index)) {
		return errors.New("meta.json is that of another snapshot")
	}
	sum := fmt.Sprintf("%x", sha256.Sum256(text))
	want, err := os.ReadFile(filepath.Join(dir, metaSumFile))
	if errors.Is(err, fs.ErrNotExist) {
		_ = durable.WriteFile(filepath.Join(dir, metaSumFile), []byte(sum), 0o600, true) // a full disk is no damage
		return nil
	}
	if err == nil && string(want) != sum {
		err = errors.New("meta.json does not match meta.sha256")
	}
	return err
}

// newest returns the ID of the newest snapshot, readable or not; empty if there is none.
func (s summedSnapshots) newest() (id string) {
	entries, _ := os.ReadDir(s.path("")) // Raft reports a directory that cannot be read
	var most [3]uint64
	for _, e := range entries {
		var n [3]uint64 // term, index, time
		if _, err := fmt.Sscanf(e.Name()+"\n", "%d-%d-%d\n", &n[0], &n[1], &n[2]); err == nil && slices.Compare(n[:], most[:]) > 0 {
			id, most = e.Name(), n
		}
	}
	return id
}

// check returns the newest snapshot's ID, and its damage. Reading the content takes as long as the state is large.
func (s summedSnapshots) check(content bool) (id string, damage error) {
	if id = s.newest(); id == "" {
		return "", nil
	}
	if damage = checkMeta(s.path(id)); damage == nil && content {
		_, r, err := s.Open(id)
		if damage = err; err == nil {
			_ = r.Close() // it was only read
		}
	}
	if damage == nil || s.newest() != id { // a newer one may have pushed it out
		return id, nil
	}
	return id, fmt.Errorf("the snapshot in %s is damaged: %w", s.path(id), damage)
}

// RepairSnapshot reads the newest snapshot and returns its damage, if any. A damaged one is replaced with a new snapshot, unless err says why not.
func (r *Raft) RepairSnapshot() (damage, err error) {
	snaps := summedSnapshots{r.snaps, r.cfg.Dir}
	id, damage := snaps.check(true)
	if damage == nil {
		return nil, nil
	}
	if err := r.Snapshot(); err != nil {
		return damage, err
	}
	if snaps.newest() == id {
		return damage, ErrNothingNew
	}
	return damage, os.RemoveAll(snaps.path(id))
}

// lazySnapshots is the store as Raft sees it. Raft opens a snapshot before it knows whether a member takes it, and the store's own Open
// reads all of it.
type lazySnapshots struct{ summedSnapshots }

// Open implements [raft.SnapshotStore]. The content is checked at the first read.
func (s lazySnapshots) Open(id string) (*SnapshotMeta, io.ReadCloser, error) {
	metas, _ := s.List() // the store's Open reports what is wrong
	for _, meta := range metas {
		if meta.ID == id {
			return meta, &lazySnapshot{store: s.summedSnapshots, id: id}, nil
		}
	}
	return s.summedSnapshots.Open(id)
}

type lazySnapshot struct {
	store  summedSnapshots
	id     string
	opened io.ReadCloser // nil before the first read
}

func (s *lazySnapshot) Read(p []byte) (n int, err error) {
	if s.opened == nil {
		if _, s.opened, err = s.store.Open(s.id); err != nil {
			return 0, err
		}
	}
	return s.opened.Read(p)
}

func (s *lazySnapshot) Close() error {
	if s.opened == nil {
		return nil
	}
	return s.opened.Close()
}

// replaced reports whether Raft would send another snapshot by now.
func (s *lazySnapshot) replaced() bool {
	if s.store.newest() == s.id {
		return false
	}
	metas, _ := s.store.List() // without those that cannot be read
	return len(metas) > 0 && metas[0].ID != s.id
}

// content opens the snapshot's file unchecked, and returns the checksum that it should have.
func (s *lazySnapshot) content() (_ *os.File, crc uint64, _ error) {
	dir := s.store.path(s.id)
	text, err := os.ReadFile(filepath.Join(dir, metaFile))
	if err != nil {
		return nil, 0, err
	}
	var meta struct{ CRC []byte }
	if json.Unmarshal(text, &meta) != nil || len(meta.CRC) != 8 {
		return nil, 0, fmt.Errorf("the snapshot in %s has no checksum", dir)
	}
	f, err := os.Open(filepath.Join(dir, "state.bin"))
	return f, binary.BigEndian.Uint64(meta.CRC), err
}
