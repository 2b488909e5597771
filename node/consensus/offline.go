package consensus

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/consensus/logstore"
)

// Offline is the log of a member that does not run, and cannot start until it is closed.
type Offline struct{ history }

// currentTerm is where Raft keeps it.
var currentTerm = []byte("CurrentTerm")

// OpenOffline opens what the member with this [Config.Dir] has. The error matches [ErrRunning] if it runs, and [os.ErrNotExist] if it
// never did.
func OpenOffline(dir string) (*Offline, error) {
	if _, err := os.Stat(filepath.Join(dir, logstore.BoltFile)); err != nil {
		return nil, fmt.Errorf("open the log: %w", err)
	}
	return openOffline(dir)
}

func openOffline(dir string) (*Offline, error) {
	store, err := openStore(dir, time.Second, slog.Default())
	if errors.Is(err, logstore.ErrLocked) {
		return nil, fmt.Errorf("open the log in %s: %w", dir, ErrRunning)
	}
	if err != nil {
		return nil, fmt.Errorf("open the log in %s: %w", dir, err)
	}
	snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, retainSnapshots, newHCLog(slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open snapshots in %s: %w", dir, err), store.Close())
	}
	return &Offline{history{store, snaps}}, nil
}

// Close lets the member start.
func (o *Offline) Close() error { return o.logs.Close() }

// Position returns how far the member is whose state has applied an entry.
func (o *Offline) Position(applied uint64) (Position, error) {
	p, err := o.position(applied)
	if err == nil {
		p.Term, err = o.term()
	}
	return p, err
}

func (o *Offline) term() (uint64, error) {
	term, err := o.logs.GetUint64(currentTerm)
	if errors.Is(err, logstore.ErrNoKey) {
		return 0, nil
	}
	return term, err
}

// Point returns the membership in force at an entry.
func (o *Offline) Point(index uint64) (Point, error) { return o.point(index) }

// Holds reports whether an entry of this term is in the log, or in what a snapshot took over from it.
func (o *Offline) Holds(index, term uint64) (bool, error) {
	here, err := o.history.term(index)
	if errors.Is(err, raft.ErrLogNotFound) {
		snap, err := o.snapshot()
		return index <= snap.Index, err
	}
	return err == nil && here == term, err
}

// Snapshot returns the newest snapshot, an empty one if there is none.
func (o *Offline) Snapshot() (SnapshotMeta, error) { return o.snapshot() }

// Entries calls f for the entries from index on.
func (o *Offline) Entries(from uint64, f func(Entry) error) error { return o.entries(from, f) }

// Follow appends entries of a log that is ahead of this one, as a member does what its leader sends: they follow each other, and the first
// of them the one before it here, of the same term. Entries here that differ are removed first. It may be repeated.
func (o *Offline) Follow(entries []Entry) error {
	last, err := o.logs.LastIndex()
	if err != nil {
		return fmt.Errorf("append to the log: %w", err)
	}
	var fresh []*raft.Log
	for _, e := range entries {
		if e.Index <= last {
			here, err := o.history.term(e.Index)
			if err != nil {
				return fmt.Errorf("append to the log: entry %d: %w", e.Index, err)
			}
			if here == e.Term {
				continue
			}
			if err := o.logs.DeleteRange(e.Index, last); err != nil {
				return fmt.Errorf("append to the log: %w", err)
			}
			last = e.Index - 1
		}
		fresh = append(fresh, &raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogType(e.Type), Data: e.Data})
	}
	if len(fresh) == 0 {
		return nil
	}
	if err := o.logs.StoreLogs(fresh); err != nil {
		return fmt.Errorf("append to the log: %w", err)
	}
	return nil
}

// Force makes serverID the only voter of its group, from the end of this log on, and command the first entry after that. Everything in the
// log counts as committed then. above is the newest term that any member is known to have. On nil all of it is durable. On an error or
// after a crash either both entries are in the log or none is, but the term may have risen: [Raft.Forced] then takes the group for a forced one.
//
// Raft's own way (RecoverCluster) writes a snapshot in place of the log, because two logs could have other entries of one term at one index
// otherwise, which Raft takes for the same. The terms of a forced group are its own instead.
func (o *Offline) Force(serverID string, command []byte, above uint64) error {
	p, err := o.Position(0)
	if err != nil {
		return fmt.Errorf("force %s: %w", serverID, err)
	}
	if p.Last == 0 {
		return fmt.Errorf("force %s: the log is empty: %w", serverID, ErrOtherLog)
	}
	above = max(p.Term, p.LastTerm, above)
	term := newLineage(above)
	if term <= above {
		return fmt.Errorf("force %s: no term comes after %d, which some member claims to have: %w", serverID, above, ErrOtherLog)
	}
	if err := o.logs.SetUint64(currentTerm, term); err != nil {
		return fmt.Errorf("force %s: %w", serverID, err)
	}
	alone := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(serverID), Address: raft.ServerAddress(serverID)}}}
	err = o.logs.StoreLogs([]*raft.Log{
		{Index: p.Last + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(alone)},
		{Index: p.Last + 2, Term: term, Type: raft.LogCommand, Data: command},
	})
	if err != nil {
		return fmt.Errorf("force %s: %w", serverID, err)
	}
	return nil
}

// A term is the number of a forced group, 20 bits, a number that it drew, 24 bits, and its elections: two groups that were forced out of
// one have no term in common.
const (
	electionBits = 20
	drawnBits    = 24
)

func newLineage(above uint64) uint64 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	drawn := uint64(binary.BigEndian.Uint32(b[:]) >> (32 - drawnBits))
	return (above>>(drawnBits+electionBits)+1)<<(drawnBits+electionBits) | drawn<<electionBits
}

// lineage is the same in all terms of one group, and 0 in one that was never forced.
func lineage(term uint64) uint64 { return term >> electionBits }

// Seed gives a member that never ran a snapshot to start from, instead of getting one from its leader. write streams the state that has
// applied the entry of the point. The error matches [ErrBootstrapped] if the member has a log or a snapshot. After an error or a crash it
// may be repeated.
func Seed(dir string, at Point, write func(io.Writer) error) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("seed %s: %w", dir, err)
	}
	o, err := openOffline(dir)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, o.Close()); err != nil {
			err = fmt.Errorf("seed %s: %w", dir, err)
		}
	}()
	if p, err := o.Position(0); err != nil || p.Last > 0 {
		return errors.Join(err, ErrBootstrapped)
	}
	left, err := filepath.Glob(filepath.Join(dir, "snapshots", "*.tmp")) // by a crash
	for _, tmp := range left {
		err = errors.Join(err, os.RemoveAll(tmp))
	}
	if err = errors.Join(err, o.logs.SetUint64(currentTerm, at.Term)); err != nil {
		return err
	}
	var conf raft.Configuration
	for _, s := range at.Servers {
		suffrage := raft.Nonvoter
		if s.Voter {
			suffrage = raft.Voter
		}
		conf.Servers = append(conf.Servers, raft.Server{Suffrage: suffrage, ID: raft.ServerID(s.ID), Address: raft.ServerAddress(s.ID)})
	}
	_, peers := raft.NewInmemTransport("") // writes an address as it is
	sink, err := o.snaps.Create(raft.SnapshotVersionMax, at.Index, at.Term, conf, at.ConfigurationIndex, peers)
	if err != nil {
		return err
	}
	if err := write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
