// Package rollback records that a node's data directory was replaced with an earlier copy, as by reverting a VM snapshot, and finds
// what the node has lost.
//
// The evidence is the head of the node's audit log in the registry. A head is synced here before it is registered, so no crash can make
// the registry know a head that this directory does not.
package rollback

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dengbei/node/durable"
	"dengbei/node/logbook"
	"dengbei/node/rpc"
)

// State is a rollback that has not been released.
type State struct {
	ID       string           `json:"id"`
	Detected time.Time        `json:"detected"`
	Head     logbook.Position `json:"head"`   // that the registry knew and the directory did not
	Shared   uint64           `json:"shared"` // entries that the directory is known to share with the lost log
	Lost     Lost             `json:"lost"`
}

// Store keeps the rollback state of one data directory. It is safe for concurrent use.
type Store struct {
	file      durable.JSONFile[State] // exists only while the node is restricted
	announced durable.JSONFile[logbook.Position]

	mu    sync.Mutex // guards the rest; held while file is written
	state State      // without an ID: the node is not restricted
	saved bool
}

// Open reads the state in a data directory. If it cannot be read, the node stays restricted under the ID "damaged", and the error says so.
func Open(dir string) (*Store, error) {
	s := &Store{
		file:      durable.JSONFile[State]{Path: filepath.Join(dir, "rollback.json"), Checksum: true},
		announced: durable.JSONFile[logbook.Position]{Path: filepath.Join(dir, "logbook-head.json"), Checksum: true},
		saved:     true,
	}
	found, err := s.file.Load(&s.state)
	if err == nil && found && s.state.ID != idOf(s.state.Head) {
		err = durable.ErrDamaged
	}
	if err != nil {
		s.state = State{ID: "damaged"}
		return s, fmt.Errorf("%s: %w", s.file.Path, err)
	}
	return s, nil
}

func idOf(head logbook.Position) string { return hex.EncodeToString(head.Chain[:6]) }

// Announce records a head before the registry learns of it. It is kept outside the audit log, to tell a log that was cut from a directory
// that was rolled back.
func (s *Store) Announce(head logbook.Position) error { return s.announced.Save(head) }

// IsOlderThan reports whether the last head that this directory could announce is older than a registered one.
func (s *Store) IsOlderThan(head logbook.Position) bool {
	var announced logbook.Position
	found, err := s.announced.Load(&announced)
	return found && err == nil && announced.Entries < head.Entries
}

// Detect takes a registered head that the audit log lacks, and reports whether the whole directory is older than it. The node is then
// restricted; an error means that this would not survive a restart yet, and the call must be repeated.
func (s *Store) Detect(head logbook.Position, now time.Time) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.ID != idOf(head) {
		var announced logbook.Position
		if _, err := s.announced.Load(&announced); err != nil {
			announced = logbook.Position{} // the audit log alone decides
		}
		shared := announced.Entries
		if shared >= head.Entries {
			return false, nil
		}
		if s.state.ID != "" { // rolled back again: the earlier loss is listed too
			shared = min(shared, s.state.Shared)
		}
		s.state, s.saved = State{ID: idOf(head), Detected: now, Head: head, Shared: shared}, false
	}
	if s.saved {
		return true, nil
	}
	err := s.file.Save(s.state)
	s.saved = err == nil
	return true, err
}

// Current returns the rollback that restricts the node, if there is one. Callers do not change its slices.
func (s *Store) Current() (State, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state, s.state.ID != ""
}

// Restricted reports whether a rollback awaits its release.
func (s *Store) Restricted() bool {
	_, restricted := s.Current()
	return restricted
}

// SetLost stores what was lost in a rollback, unless that is over.
func (s *Store) SetLost(id string, lost Lost) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.ID != id {
		return nil
	}
	next := s.state
	next.Lost = lost
	if err := s.file.Save(next); err != nil {
		return err
	}
	s.state, s.saved = next, true
	return nil
}

// Check returns the current rollback if it has this ID, else an error matching [rpc.ErrState]. An approval names the ID, so one that came
// back with an old directory releases no later rollback.
func (s *Store) Check(id string) (State, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state, s.check(id)
}

func (s *Store) check(id string) error {
	if id == "" || s.state.ID != id {
		return fmt.Errorf("no rollback %.32q restricts this node, see `dengbei node rollback`: %w", id, rpc.ErrState)
	}
	return nil
}

// Release ends the restriction. The state stays on disk as rollback-ID.json.
func (s *Store) Release(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.check(id); err != nil {
		return err
	}
	if !s.saved {
		if err := s.file.Save(s.state); err != nil {
			return err
		}
	}
	dir := filepath.Dir(s.file.Path)
	if err := os.Rename(s.file.Path, filepath.Join(dir, "rollback-"+id+".json")); err != nil {
		return fmt.Errorf("release the node: %w", err)
	}
	s.state, s.saved = State{}, true
	return durable.SyncDir(dir)
}
