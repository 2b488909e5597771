package registry

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// keyReader is a [pebble.Reader] under a type that names none of Pebble's. No field or method of an exported type may name one: the
// compiler would instantiate Pebble's generic types again in each package that uses it, which takes longer than most of their own code.
type keyReader interface {
	Get(key []byte) ([]byte, io.Closer, error)
}

// moment is the database as [Reader.at] gives it, with the restrictions of that time.
type moment struct {
	keyReader
	local restrictions
}

func newIter(db keyReader, o *pebble.IterOptions) (*pebble.Iterator, error) {
	if m, ok := db.(moment); ok {
		db = m.keyReader
	}
	return db.(pebble.Reader).NewIter(o)
}

// liveOf returns the database of a state.
func liveOf(s *State) *live { return s.db.(*live) }

// live is the database as those read it who do not apply. It has in memory what nearly every call asks for, and tells whether a batch was
// written while somebody read.
type live struct {
	*pebble.DB
	writes atomic.Uint64               // rises before and after each batch
	synced atomic.Uint64               // a value of writes up to which all batches are durable
	known  atomic.Pointer[knownValues] // nil while a batch is written that changes one
}

// often reports whether keys of a kind are read with nearly every call, and seldom written.
func often(kind byte) bool {
	return kind == keyMember || kind == keyPlace || kind == keyRegistrant || kind == keyUnit || kind == keySM2
}

// maxKnownBytes bounds the keys and values in memory: callers choose what is asked for.
const maxKnownBytes = 1 << 20

// knownValues are values that no batch has changed since they were read; nil for a key that is not there.
type knownValues struct {
	mu     sync.RWMutex // guards the rest, held for an instant
	values map[string][]byte
	bytes  int
}

func newLive(db *pebble.DB) *live {
	l := &live{DB: db}
	l.known.Store(&knownValues{})
	return l
}

// write applies a batch, without a sync. One goroutine at a time writes.
func (l *live) write(b *pebble.Batch, changesOften bool) error {
	l.writes.Add(1)
	defer l.writes.Add(1)
	if changesOften { // before: who has seen some of the batch must not be told an older value afterwards
		l.known.Store(nil)
		defer l.known.Store(&knownValues{})
	}
	return l.Apply(b, pebble.NoSync)
}

// sync makes the batches durable that can be read, unless that was done since the last one.
func (l *live) sync() error {
	writes := l.writes.Load()
	if writes > 0 && writes == l.synced.Load() {
		return nil
	}
	err := l.LogData(nil, pebble.Sync)
	if err == nil && writes%2 == 0 { // else a batch was being written, and may come behind the sync
		l.synced.Store(writes)
	}
	return err
}

// Get implements [keyReader].
func (l *live) Get(k []byte) ([]byte, io.Closer, error) {
	known := l.known.Load() // before the read: what is older than a batch goes into memory that the batch has given up
	if known == nil || !often(k[0]) {
		return l.DB.Get(k)
	}
	known.mu.RLock()
	v, ok := known.values[string(k)]
	known.mu.RUnlock()
	if !ok {
		var err error
		if v, err = read(l.DB, k); err != nil && !errors.Is(err, ErrNotFound) {
			return nil, nil, err
		}
		known.put(k, v)
	}
	if v == nil {
		return nil, nil, pebble.ErrNotFound
	}
	return v, io.NopCloser(nil), nil
}

func (c *knownValues) put(k, v []byte) {
	const each = 64 // bytes of an entry beside its key and value, about
	c.mu.Lock()
	defer c.mu.Unlock()
	size := each + len(k) + len(v)
	if c.bytes += size; c.values == nil || c.bytes > maxKnownBytes {
		c.values, c.bytes = map[string][]byte{}, size
	}
	c.values[string(k)] = v
}

// at runs f on one moment of the state. Inlined, it would bring Pebble's types into other packages: see [keyReader].
//
//go:noinline
func (r *Reader) at(f func(db keyReader) error) error {
	return r.reading(func() error {
		local := r.restrictions()
		l, ok := r.db.(*live)
		if !ok {
			return f(moment{r.db, local})
		}
		snap := l.NewSnapshot()
		err := f(moment{snap, local})
		if closeErr := snap.Close(); err == nil {
			err = closeErr
		}
		return err
	})
}

// glance is [Reader.at] for a few keys, which cost less than a snapshot. It runs f a second time if a batch came between, and then only that one counts.
func (r *Reader) glance(f func(db keyReader) error) error {
	if l, ok := r.db.(*live); ok {
		if before := l.writes.Load(); before%2 == 0 {
			if err := r.reading(func() error { return f(moment{l, r.restrictions()}) }); l.writes.Load() == before {
				return err
			}
		}
	}
	return r.at(f)
}
