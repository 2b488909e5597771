package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// DefaultCacheBytes is the block cache of a small centre's node.
const DefaultCacheBytes = 16 << 20

// Options are the settings of a [State]. None of them influences what a command does.
type Options struct {
	// CacheBytes bounds the cache of blocks read from disk, in bytes. 0 = DefaultCacheBytes.
	CacheBytes int64

	// Level is what a test pretends, to be an older build. 0 = [BuildLevel].
	Level uint32

	// DisposalWait is how long Admit wants an approved appraisal to wait before anything is destroyed.
	DisposalWait time.Duration

	// CheckNote is asked by Admit whether a checkpoint's note is signed by the log and by enough cosigners. nil refuses
	// every checkpoint.
	CheckNote func(*registrypb.PublishCheckpoint) error

	// CheckTimestamp is asked by Admit whether a time-stamp's token is one, and over what the command says. nil refuses every one.
	CheckTimestamp func(*registrypb.Timestamp) error

	// Damaged is called once, by whichever goroutine finds a file of the open state damaged. It must not block or call the state. From then on
	// reads fail with [ErrClosed] and an [FSM] applies nothing: the state must be closed and rebuilt. If it is nil, applying panics instead.
	Damaged func(*DamageError)

	// AwaitRoom is called when a write finds the disk full, and the write is repeated when it returns. Reads go on meanwhile, and applying stalls.
	// If it is nil, such a write may panic.
	AwaitRoom func(error)

	// Unwritable is called, if AwaitRoom is set too, when a write has failed for good. It should end the process, for a panic follows.
	Unwritable func(error)

	// Halted is called with the reason when an entry cannot be applied or the database cannot go on. It should end the process, for a panic follows.
	Halted func(error)
}

// State is the registry as this node has applied it. Apply is called by one goroutine at a time; every other method
// may be called concurrently with it and with each other.
type State struct {
	Reader

	dir   string
	level uint32 // of this build
	wait  time.Duration
	check func(*registrypb.PublishCheckpoint) error

	damaged     func(*DamageError)
	halted      func(error)
	checkTime   func(*registrypb.Timestamp) error
	latest      atomic.Pointer[meta]
	roster      atomic.Uint64 // see Roster
	revisions   revisions
	exceptional exceptionalRecords

	mu      sync.Mutex // guards changed, held for an instant
	changed chan struct{}

	accepted decoded // by Acceptable

	applying sync.Mutex // guards pins, held while entries are applied
	pins     []*pin

	apply applier // of the goroutine that applies
}

// applier is what applying keeps in memory: decoded values that commands ask for again and again, and the ragged edge
// of the tree. It always equals what is in the database.
type applier struct {
	objects map[string]proto.Message
	values  map[string][]byte
	edges   [treeLevels][tlog.TileWidth]edge
	written int // keys of the last batch: the next one makes room for as many
}

// treeLevels is how many levels of tiles a log of 2⁶³ leaves has.
const treeLevels = 8

type edge struct {
	index int64
	hash  tlog.Hash
}

// memTableBytes is what Pebble collects in memory, at most, before it writes a table. It begins with little and takes more only under
// load. Submissions have random IDs: the more of them go into the levels below at once, the less of those is written anew.
const memTableBytes = 32 << 20

// blockBytes is how much of a table is compressed and read together. Pebble's 4 KiB hold a few records only, and each block has its price.
const blockBytes = 16 << 10

// tableBytes is the size of a new table. Most keep it for good, and with Pebble's 2 MiB there would be many more than are kept open.
const tableBytes = 8 << 20

// maxCached bounds the decoded values kept by an applier.
const maxCached = 1 << 14

// Open opens the state in dir, or makes an empty one. It returns an error matching [ErrCorrupt] for a directory that
// cannot be read, and [ErrUnknownKind] for one of a newer build; a directory belongs to one State at a time.
func Open(dir string, opts Options) (*State, error) {
	return openOn(vfs.Default, dir, opts)
}

// openOn is Open on a file system of choice.
func openOn(fs vfs.FS, dir string, opts Options) (*State, error) {
	if err := fs.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("open registry state: %w", err)
	}
	size := opts.CacheBytes
	if size <= 0 {
		size = DefaultCacheBytes
	}
	cache := pebble.NewCache(size + 2*memTableBytes) // Pebble takes its memtables out of the cache
	defer cache.Unref()
	if opts.AwaitRoom != nil {
		fs = patientFS{fs, dir, opts}
	}
	o, gate := pebbleOptions(fs, cache), newGate()
	o.Logger = haltLogger{opts.Halted}
	watch := &gate.watch
	installWatch(o, watch)
	db, err := openChecked(dir, o)
	if err != nil {
		return nil, fmt.Errorf("open registry state %s: %w", dir, err)
	}
	s := &State{dir: dir, level: cmp.Or(opts.Level, BuildLevel), wait: opts.DisposalWait, check: opts.CheckNote, checkTime: opts.CheckTimestamp, damaged: opts.Damaged, halted: opts.Halted, changed: make(chan struct{})}
	s.Reader = Reader{db: newLive(db), gate: gate, head: func() meta { return *s.latest.Load() }, divisions: new(atomic.Pointer[divisionState])}
	s.local = new(atomic.Pointer[restrictions])
	if err = s.load(); err == nil {
		watch.state.Store(s)
	}
	if damage := watch.found.Load(); damage != nil {
		err = damage
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open registry state %s: %w", dir, err), db.Close())
	}
	return s, nil
}

func pebbleOptions(fs vfs.FS, cache *pebble.Cache) *pebble.Options {
	o := &pebble.Options{
		FS:                 fs,
		Cache:              cache,
		Cleaner:            deletingCleaner{},
		FormatMajorVersion: pebble.FormatTableFormatV6, // fixed: a newer one would keep older builds from restoring
		MemTableSize:       memTableBytes,
		MaxOpenFiles:       512,
		Logger:             haltLogger{},
	}
	o.Levels[0].BlockSize = blockBytes // and of the levels below
	// Tables of one kind that only grows overlap no others, and are moved down the levels instead of being written anew.
	o.Experimental.SpanPolicyFunc = func(from []byte) (pebble.SpanPolicy, []byte, error) { return pebble.SpanPolicy{}, tableEnd(from), nil }
	// Pebble's usual scheduler wakes ten times a second, to see whether more compactions may run at once. Here it is always one.
	o.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	o.TargetFileSizes[0] = tableBytes
	o.L0CompactionThreshold, o.L0StopWritesThreshold = 8, 24 // twice Pebble's: more random IDs go down at once
	// Most look-ups by submission ask for an ID that is not there yet.
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	return o
}

// tableEnd returns the key before which a table ends that begins with another one, nil for none. Each kind that every record writes to has
// tables of its own.
func tableEnd(from []byte) []byte {
	switch {
	case len(from) == 0 || from[0] < keyRecord:
		return []byte{keyRecord}
	case from[0] <= keyTile:
		return []byte{from[0] + 1}
	}
	return nil
}

// haltLogger drops Pebble's chatter. What Pebble calls fatal leaves the state unusable.
type haltLogger struct{ halted func(error) }

func (haltLogger) Infof(string, ...any)  {}
func (haltLogger) Errorf(string, ...any) {}
func (l haltLogger) Fatalf(format string, args ...any) {
	defer func() { reportHalt(recover(), l.halted) }()
	halt("database", fmt.Errorf(format, args...))
}

// halt stops the node: skipping a committed entry would fork the registry.
func halt(what string, err error) {
	panic(fmt.Sprintf("registry: %s: %v; the node stops so that no committed entry is skipped: check the disk for space and "+
		"errors and restart it, or move the state's directory away and restart to restore it from the peers", what, err))
}

// reportHalt passes the reason of a deliberate panic to halted, and panics on. A runtime error is a bug, and keeps its stack trace.
func reportHalt(recovered any, halted func(error)) {
	if recovered == nil {
		return
	}
	if _, bug := recovered.(runtime.Error); !bug && halted != nil {
		halted(fmt.Errorf("%v", recovered))
	}
	panic(recovered)
}

func (s *State) load() error {
	m := meta{}
	b, err := read(liveOf(s).DB, key(keyMeta))
	switch {
	case errors.Is(err, ErrNotFound):
	case err != nil:
		return err
	default:
		if m, err = decodeMeta(b); err != nil {
			return err
		}
	}
	s.latest.Store(&m)
	if n, err := s.Network(); err == nil && n.GetLevel() > s.level {
		return fmt.Errorf("the log is of level %d, this build reads %d: %w", n.GetLevel(), s.level, ErrUnknownKind)
	} else if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	if err := s.loadDivisions(); err != nil {
		return err
	}
	s.apply.reset()
	for level := range s.apply.edges {
		for slot := range s.apply.edges[level] {
			s.apply.edges[level][slot].index = -1
		}
	}
	return scan(liveOf(s).DB, key(keyEdge), nil, func(k, v []byte) (bool, error) {
		e, err := decodeEdge(v)
		if err != nil || len(k) != 3 || int(k[1]) >= treeLevels {
			return false, fmt.Errorf("edge of the log %x: %w", k, ErrCorrupt)
		}
		s.apply.edges[k[1]][k[2]] = e
		return true, nil
	})
}

func (a *applier) reset() {
	a.objects, a.values = make(map[string]proto.Message), make(map[string][]byte)
}

func (e edge) encode() []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, 8+tlog.HashSize), uint64(e.index)), e.hash[:]...)
}

func decodeEdge(b []byte) (edge, error) {
	if len(b) != 8+tlog.HashSize {
		return edge{}, fmt.Errorf("edge of %d bytes: %w", len(b), ErrCorrupt)
	}
	return edge{int64(binary.BigEndian.Uint64(b)), tlog.Hash(b[8:])}, nil
}

// Close closes the channels of [State.Changed], waits until every reader has left and closes the directory. Readers
// that come later get [ErrClosed].
func (s *State) Close() error {
	if !s.gate.shut() {
		return nil
	}
	s.mu.Lock()
	close(s.changed) // and leave it: whoever asks from now on must look for another state
	s.mu.Unlock()
	<-s.gate.empty
	if err := liveOf(s).Close(); err != nil {
		return fmt.Errorf("close registry state %s: %w", s.dir, err)
	}
	return nil
}

// Sync makes everything applied so far durable. Nothing needs it for correctness: a node that lost the tail of its
// state in a crash gets it again from the Raft log. An index calls it before it stores how far it has read: one that is
// ahead of the state after a crash would be taken for that of another log, and filled again.
func (s *State) Sync() error {
	if err := s.reading(liveOf(s).sync); err != nil {
		return fmt.Errorf("sync registry state %s: %w", s.dir, err)
	}
	return nil
}

// Roster returns a number that changes with every change of a member or registrant. What was found out about them holds as
// long as it stays, for this State.
func (s *State) Roster() uint64 { return s.roster.Load() }

// Changed returns a channel that is closed after the next entries were applied, or when the state is closed. To miss
// nothing, take the channel first, then read. That of a closed state is closed: ask for the state again before each wait.
func (s *State) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

func (s *State) announce() {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.changed: // the state is closed
	default:
		close(s.changed)
		s.changed = make(chan struct{})
	}
}

// Digest returns the SHA-256 of what [Reader.Export] writes. Two replicas that applied the same log with the same build have
// the same. It reads everything.
func (s *State) Digest() ([32]byte, error) {
	h := sha256.New()
	err := s.Export(h)
	return [32]byte(h.Sum(nil)), err
}

// gate lets readers in until it is shut.
type gate struct {
	watch watch // damage keeps readers out too

	mu     sync.Mutex // guards the rest, held for an instant
	inside int
	closed bool
	empty  chan struct{} // closed when the gate is shut and the last reader has left
}

func newGate() *gate { return &gate{empty: make(chan struct{})} }

func (g *gate) enter() error {
	if g.watch.found.Load() != nil {
		return errDamaged
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return ErrClosed
	}
	g.inside++
	return nil
}

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inside--; g.inside == 0 && g.closed {
		close(g.empty)
	}
}

// shut lets nobody in any more. It returns false if the gate was shut before.
func (g *gate) shut() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	g.closed = true
	if g.inside == 0 {
		close(g.empty)
	}
	return true
}
