package replication

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"dengbei/replication/manifest"
)

// State is what a repository is at.
type State string

// The states of a repository.
const (
	StateWaiting  State = "waiting"  // its turn has not come
	StateFetching State = "fetching" // being brought up to date
	StateKept     State = "kept"     // the newest manifest is confirmed
	StateFailed   State = "failed"   // the last attempt failed; Status.Retry tells when the next one is
	StateFull     State = "full"     // it failed for lack of room, on the disk or in its owner's quota
	StatePaused   State = "paused"   // nothing may be copied from any source now
	StateAwaiting State = "awaiting" // all that is missing comes on carriers: see [Config.Awaited]
)

// Status is a snapshot of one repository.
type Status struct {
	Repository string
	State      State
	Sequence   uint64 // newest manifest that is confirmed
	Target     uint64 // newest manifest there is

	// Of the files that this attempt found missing, up to now:
	Files, FilesDone int
	Bytes, BytesDone int64

	// Left is about how much is still to come until the newest manifest is confirmed.
	Left int64

	BytesPerSecond float64       // mean of this attempt, on the wire
	Elapsed        time.Duration // of that attempt
	LastError      error         // of the last attempt that failed; nil after a success
	Retry          time.Time     // when a failed repository is tried again, zero otherwise
}

// Status returns a snapshot of every repository assigned, sorted by name.
func (r *Replicator) Status() []Status {
	r.mu.Lock()
	repos := make([]*progress, 0, len(r.repos))
	for _, p := range r.repos {
		repos = append(repos, p)
	}
	r.mu.Unlock()
	all := make([]Status, 0, len(repos))
	for _, p := range repos {
		all = append(all, p.snapshot())
	}
	slices.SortFunc(all, func(a, b Status) int { return cmp.Compare(a.Repository, b.Repository) })
	return all
}

// progress is the running account behind a Status.
type progress struct {
	owner string

	mu       sync.Mutex // guards all below; held for arithmetic only
	s        Status
	wire     int64 // bytes of this attempt on the wire
	began    time.Time
	ended    time.Time
	turn     time.Time // end of the last attempt if it left something to do, else zero
	waits    time.Time // since when there is work and no attempt, zero while there is one
	failures int

	newest, held int64 // size of the newest set, and of the one that is confirmed
	before       int64 // part of wire that came before that was confirmed

	// verified are files that were read back since Run began and that no receipt vouches for yet, so that a repository with a
	// lost file is not read again in every attempt. Of the keeper that runs.
	verified map[string]bool

	// fetched are the manifests after the receipt that were not awaited when an attempt last ended with errAwaited. Of the keeper that runs.
	fetched []uint64

	saved uint64 // sequence of the set in the cache on disk, 0 if unknown. Of the keeper that runs.

	confirmed time.Time // when the registry took the last receipt. Replicator.mu guards it.
}

func newProgress(h Holding) *progress {
	p := &progress{owner: h.Owner, s: Status{Repository: h.Repository, State: StateWaiting, Sequence: h.Receipted}, verified: make(map[string]bool)}
	if last, ok := h.last(); ok {
		p.s.Target = last.Sequence
		p.newest, p.held = last.SizeBytes, last.SizeBytes
		if h.Receipted >= last.Sequence {
			p.s.State = StateKept
		}
	}
	return p
}

func (p *progress) snapshot() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.s
	end := p.ended
	if s.State == StateFetching {
		end = time.Now()
	}
	if p.s.Sequence < p.s.Target {
		s.Left = max(0, p.newest-p.held-(p.wire-p.before))
	}
	if d := end.Sub(p.began); d > 0 {
		s.BytesPerSecond, s.Elapsed = float64(p.wire)/d.Seconds(), d
	}
	return s
}

// again makes the next attempt due.
func (p *progress) again() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.s.Retry, p.turn, p.failures = time.Time{}, time.Time{}, 0
}

// longestWait is for how long more urgent repositories may be given the turn before one's own.
const longestWait = 24 * time.Hour

// passedOver reports whether a repository has waited too long for an attempt.
func (p *progress) passedOver(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.waits.IsZero() && now.Sub(p.waits) > longestWait
}

// target notes that there is work to do.
func (p *progress) target(w Work) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waits.IsZero() && p.s.State != StateFetching {
		p.waits = time.Now()
	}
	p.s.Sequence, p.s.Target = w.From, w.To
	if last, ok := w.Holding.last(); ok {
		p.newest, p.held = last.SizeBytes, last.SizeBytes-w.SizeBytes
	}
	if p.s.State == StateKept {
		p.s.State = StateWaiting
	}
}

// start begins an attempt. It returns since when that has waited, and whether the last one failed.
func (p *progress) start() (waits time.Time, failed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	waits = p.waits
	p.s.State, p.s.Retry = StateFetching, time.Time{}
	p.s.Files, p.s.FilesDone, p.s.Bytes, p.s.BytesDone = 0, 0, 0, 0
	p.began, p.wire, p.before, p.waits = time.Now(), 0, 0, time.Time{}
	return waits, p.failures > 0
}

// yield ends an attempt that was preempted, which does not count as its turn.
func (p *progress) yield(waits time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.s.State, p.ended, p.waits, p.failures = StateWaiting, time.Now(), waits, 0
}

// expect adds files that have to be fetched.
func (p *progress) expect(files []manifest.File) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range files {
		p.s.Files++
		p.s.Bytes += f.SizeBytes
	}
}

func (p *progress) file(f manifest.File) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.s.FilesDone++
	p.s.BytesDone += f.SizeBytes
}

func (p *progress) bytes(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wire += int64(n)
}

func (p *progress) confirm(m ManifestRef) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.s.Sequence, p.held, p.before = m.Sequence, m.SizeBytes, p.wire
	p.failures = 0
}

func (p *progress) succeed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.verified)
	p.s.State, p.s.LastError, p.s.Retry = StateKept, nil, time.Time{}
	p.ended, p.turn, p.failures = time.Now(), time.Time{}, 0
}

// interrupt ends an attempt that takes longer than its turn.
func (p *progress) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.s.State, p.ended = StateWaiting, time.Now()
	p.turn, p.failures = p.ended, 0
}

func (p *progress) stop(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.s.State, p.s.LastError, p.ended = StateWaiting, err, time.Now()
}

// fail returns the pause before the next attempt.
func (p *progress) fail(err error, low, high time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	again := high
	if p.failures < 30 {
		again = min(high, low<<p.failures)
	}
	if again <= 0 {
		again = high
	}
	again = jitter(again)
	p.failures++
	p.ended = time.Now()
	p.turn = p.ended
	p.s.State, p.s.LastError, p.s.Retry = StateFailed, err, p.ended.Add(again)
	switch {
	case errors.Is(err, ErrFull), errors.Is(err, ErrQuota):
		p.s.State = StateFull
	case errors.Is(err, ErrPaused):
		p.s.State = StatePaused
	case errors.Is(err, errAwaited):
		p.s.State, p.s.LastError = StateAwaiting, nil
	}
	return again
}
