// Package logstore keeps a member's Raft log and its term and vote: in raft-boltdb, with a write-ahead log before it for small appends.
//
// bbolt syncs twice for each transaction and writes several pages anew, however little is appended. Here a small append is one record in a file
// of fixed size, and one sync. When the file is full, and before anything but an append, its entries are spilled into bbolt in one transaction.
// Whatever method returns nil has synced what it wrote.
//
// Records count only if they carry the salt that bbolt has, and the file gets a new salt before it is written from its beginning again or
// entries are removed. So an entry never comes back, and a file from another log or another day adds nothing. After [Store.Close] bbolt has
// everything.
package logstore

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
)

// Names of a store's files in its directory. They belong together.
const (
	BoltFile = "raft.db"
	WALFile  = "raft.wal"
)

var (
	// ErrLocked is returned by [Open] when another Store has the directory.
	ErrLocked = errors.New("the log is in use")

	// ErrDamaged is returned when entries that were synced are missing from the write-ahead log, or cannot be read from bbolt.
	ErrDamaged = errors.New("entries that others were told of are lost: move the node's data aside and enrol this centre again, " +
		"or, if it is the only voter, keep its disks and recover it as a lost centre")

	// ErrNoKey is returned for a key that was never set.
	ErrNoKey = raftboltdb.ErrKeyNotFound
)

// saltKey is where bbolt has the salt of the records that count. None, or an empty one: no record does.
var saltKey = []byte("dengbei.WALSalt")

// bolt is raft-boltdb, each of whose writes is durable, and whole or absent after a crash.
type bolt interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// Store is a [raft.LogStore] and a [raft.StableStore]. It is safe for concurrent use, and reads wait for no disk write.
type Store struct {
	bolt
	dropped bool // set by Open

	writing sync.Mutex // guards the fields below, held over syncs
	wal     wal
	spent   bool // bbolt may have entries of records that still count: nothing is written behind them
	excess  bool // bbolt may have entries behind the last, from an append that failed

	mu   sync.RWMutex // guards the fields below, held for an instant; who changes them also holds writing
	tail []*raft.Log  // the entries that only the write-ahead log has; they follow bbolt's last
	last uint64       // index of the last entry, 0 if there is none
}

// Open opens the store in a directory that exists, or makes an empty one. It waits so long for another Store to leave. The last record of
// the write-ahead log is dropped if it is not whole, as after a power cut before its sync.
func Open(dir string, wait time.Duration) (*Store, error) {
	b, err := openBolt(dir, wait)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", filepath.Join(dir, BoltFile), err)
	}
	return open(&boltFile{dir: dir, wait: wait, store: b}, &diskFile{path: filepath.Join(dir, WALFile)})
}

func openBolt(dir string, wait time.Duration) (b *raftboltdb.BoltStore, err error) {
	path := filepath.Join(dir, BoltFile)
	if err = checkPages(path, wait); err == nil {
		err = withoutPanic(func() (err error) {
			// The free list is stored: rebuilding it would make every page resident at opening.
			b, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{Timeout: wait}})
			return err
		})
	}
	if errors.Is(err, bbolterrors.ErrTimeout) {
		return nil, ErrLocked
	}
	return b, err
}

func open(b bolt, f file) (*Store, error) {
	s := &Store{bolt: b, wal: wal{file: f}}
	if err := s.replay(); err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", WALFile, err), f.Close(), b.Close())
	}
	return s, nil
}

// replay gives bbolt the entries that it does not have: that they can be read does not prove that they were synced.
func (s *Store) replay() (err error) {
	if s.last, err = s.bolt.LastIndex(); err != nil {
		return err
	}
	salt, err := s.bolt.Get(saltKey)
	if errors.Is(err, ErrNoKey) || err == nil && len(salt) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	content, err := s.wal.file.Content()
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("the node did not stop in order, and the file is missing: %w", ErrDamaged)
	}
	if err != nil {
		return err
	}
	entries, torn, err := entriesOf(content, salt)
	s.dropped = torn
	switch {
	case err != nil:
		return err
	case len(entries) == 0 || entries[0].Index <= s.last: // a spill takes all or none
		entries = nil
	case entries[0].Index > s.last+1:
		return fmt.Errorf("it begins with entry %d, and %s ends with %d: %w", entries[0].Index, BoltFile, s.last, ErrDamaged)
	}
	if err := s.spill(entries); err != nil {
		return err
	}
	return s.salt(nil)
}

// DroppedTail reports whether [Open] dropped a last record of the write-ahead log that was begun and is not whole.
func (s *Store) DroppedTail() bool { return s.dropped }

// FirstIndex implements [raft.LogStore].
func (s *Store) FirstIndex() (uint64, error) {
	if last, _ := s.LastIndex(); last == 0 {
		return 0, nil
	}
	return s.bolt.FirstIndex()
}

// LastIndex implements [raft.LogStore].
func (s *Store) LastIndex() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.last, nil
}

// GetLog implements [raft.LogStore]. The entry's bytes must not be changed.
func (s *Store) GetLog(index uint64, into *raft.Log) error {
	s.mu.RLock()
	tail, last := s.tail, s.last
	s.mu.RUnlock()
	if index > last {
		return raft.ErrLogNotFound
	}
	if len(tail) == 0 || index < tail[0].Index {
		return withoutPanic(func() error { return s.readBolt(index, into) })
	}
	*into = *tail[index-tail[0].Index]
	return nil
}

func (s *Store) readBolt(index uint64, into *raft.Log) error {
	err := s.bolt.GetLog(index, into)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, bbolterrors.ErrDatabaseNotOpen) {
		return err
	}
	return fmt.Errorf("it cannot be decoded (%.200v): %w", err, ErrDamaged) // the file is mapped, so there are no other errors
}

// StoreLog implements [raft.LogStore].
func (s *Store) StoreLog(e *raft.Log) error { return s.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore]. After an error or a crash the log has all of the entries or none. Their bytes must not be changed
// afterwards.
func (s *Store) StoreLogs(entries []*raft.Log) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.trim(); err != nil || len(entries) == 0 {
		return err
	}
	switch size := recordSize(entries); {
	case !s.follow(entries):
		if err := s.retire(); err != nil {
			return err
		}
		return s.spill(entries)
	case size > maxRecordBytes || !s.spent && !s.wal.fits(size):
		return s.spill(entries)
	}
	if s.spent || s.wal.salt == nil {
		if err := s.renew(); err != nil {
			return err
		}
	}
	if err := s.wal.append(entries); err != nil {
		return fmt.Errorf("append to %s: %w", WALFile, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		s.tail, s.last = append(s.tail, new(*e)), e.Index // Raft's own holds on to what the entry did
	}
	return nil
}

// follow reports whether entries go on where a log ends that is not empty.
func (s *Store) follow(entries []*raft.Log) bool {
	for i, e := range entries {
		if e.Index != s.last+1+uint64(i) {
			return false
		}
	}
	return s.last > 0
}

// DeleteRange implements [raft.LogStore].
func (s *Store) DeleteRange(from, to uint64) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.retire(); err != nil {
		return err
	}
	err := s.bolt.DeleteRange(from, to)
	last, lastErr := s.bolt.LastIndex()
	if lastErr == nil {
		s.mu.Lock()
		s.last = last
		s.mu.Unlock()
	}
	return errors.Join(err, lastErr)
}

// spill gives bbolt what only the write-ahead log has, and more entries.
func (s *Store) spill(more []*raft.Log) error {
	all := slices.Concat(s.tail, more)
	if len(all) == 0 {
		return nil
	}
	if err := s.bolt.StoreLogs(all); err != nil {
		s.excess = true // bbolt may have them all the same
		s.wal.seal()    // and then what came behind would count for spilled
		return err
	}
	s.spent = s.spent || s.wal.used
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tail, s.last = nil, max(s.last, all[len(all)-1].Index)
	return nil
}

// trim removes what an append that failed has left in bbolt.
func (s *Store) trim() error {
	if !s.excess {
		return nil
	}
	err := s.bolt.DeleteRange(s.last+1, math.MaxUint64)
	s.excess = err != nil
	return err
}

// retire spills, and has no record count any more.
func (s *Store) retire() error {
	if err := s.trim(); err != nil {
		return err
	}
	if err := s.spill(nil); err != nil || s.wal.salt == nil && !s.spent {
		return err
	}
	return s.salt(nil)
}

// renew has the write-ahead log begin anew. bbolt has all of its entries.
func (s *Store) renew() error {
	if err := s.wal.file.Prepare(); err != nil {
		return fmt.Errorf("make %s: %w", WALFile, err)
	}
	salt := make([]byte, saltBytes)
	rand.Read(salt)
	return s.salt(salt)
}

func (s *Store) salt(salt []byte) error {
	s.spent = true // after an error it is not known which salt counts
	if err := s.bolt.Set(saltKey, salt); err != nil {
		return fmt.Errorf("note the salt of %s: %w", WALFile, err)
	}
	s.spent = false
	s.wal.restart(salt)
	return nil
}

// Close leaves everything in bbolt and closes the files. After an error nothing is lost as long as both stay.
func (s *Store) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return errors.Join(s.retire(), s.wal.file.Close(), s.bolt.Close())
}
