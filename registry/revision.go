package registry

import (
	"bytes"
	"hash/crc32"
	"sync"
	"sync/atomic"
)

// revisions count changes by repository. Repositories may share a counter, which only makes a reader look again.
type revisions [1024]atomic.Uint64

func (r *revisions) of(repository []byte) *atomic.Uint64 {
	return &r[crc32.ChecksumIEEE(repository)%uint32(len(r))]
}

// Revision returns a number that changes with every manifest, receipt, doubt, report, loss, order and deletion of a repository; for "", with every new
// repository. It is not replicated, and starts again with each State. To miss nothing, take it first, then read.
func (s *State) Revision(repository string) uint64 { return s.revisions.of([]byte(repository)).Load() }

// PurgesRevision stands for a repository in [State.Revision] and [Memo.Get], and changes with [Reader.Purges] and [Reader.KeptWork].
const PurgesRevision = "/purges"

// DisposalsRevision is [PurgesRevision] for [Reader.Disposals].
const DisposalsRevision = "/disposals"

// PlacementRevision is [PurgesRevision] for the members, their declarations and silences, the agreements and the protection classes.
const PlacementRevision = "/placement"

// revise counts the writes of a batch that has been committed.
func (r *revisions) revise(writes []keyValue) {
	for _, w := range writes {
		switch w.key[0] {
		case keyPurge, keyKeptWork:
			r.of([]byte(PurgesRevision)).Add(1)
		case keyDisposal:
			r.of([]byte(DisposalsRevision)).Add(1)
		case keyMember, keyDeclaration, keySilence, keyAgreement, keyProtection:
			r.of([]byte(PlacementRevision)).Add(1)
		case keyRepository:
			r.of(nil).Add(1)
		case keyHead, keyReceipt, keyDoubt, keyCopyReport, keyRelease, keyDeletion, keyLostFile:
			repository, _, _ := bytes.Cut(w.key[1:], []byte{0})
			r.of(repository).Add(1)
		}
	}
}

// Memo keeps values that were derived from what the registry says about a repository, until its [State.Revision] changes. The zero Memo
// is empty; it is safe for concurrent use.
type Memo[T any] struct {
	mu     sync.Mutex // guards the rest; not held while a value is read
	state  *State
	values map[string]memoized[T]
}

type memoized[T any] struct {
	revision uint64
	value    T
}

// Get returns the value under name, which read derives from repository. Callers share the value and must not change it.
func (m *Memo[T]) Get(s *State, repository, name string, read func() (T, error)) (T, error) {
	revision := s.Revision(repository)
	m.mu.Lock()
	if m.state != s {
		m.state, m.values = s, map[string]memoized[T]{}
	}
	values := m.values
	known, ok := values[name]
	m.mu.Unlock()
	if ok && known.revision == revision {
		return known.value, nil
	}
	value, err := read()
	if err == nil {
		m.mu.Lock()
		values[name] = memoized[T]{revision, value}
		m.mu.Unlock()
	}
	return value, err
}
