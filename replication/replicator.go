package replication

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"dengbei/replication/manifest"
)

const (
	defaultParallel     = 2
	defaultRetryMin     = 2 * time.Second
	defaultRetryMax     = 5 * time.Minute
	defaultSegmentBytes = 1 << 30
	defaultTurn         = time.Hour

	// changePause makes one pass over the holdings out of a burst of registrations.
	changePause = 100 * time.Millisecond
)

// Config is what a [Replicator] needs. Ledger, OpenStore, Documents, Peers and CacheDir are required.
type Config struct {
	Ledger    Ledger
	Documents Documents
	Peers     Peers

	// OpenStore returns the files of a repository, which is made if this centre holds none of it yet. Calling it again
	// for the same repository is cheap.
	OpenStore func(ctx context.Context, repository string) (Store, error)

	// CacheDir keeps the verified set of each repository between runs. It is made if absent. What lies there can be
	// deleted at any time and is then rebuilt from the manifests and re-read from the store.
	CacheDir string

	// Parallel is how many repositories are worked at at once. Default 2.
	Parallel int

	// Turn is how long a repository is worked at before others that wait get their turn, so that slow sources hold up nothing but
	// what they are the sources of. What has arrived stays. Default 1 h.
	Turn time.Duration

	// Streams is how many streams each of them uses over all its sources. Default 4.
	Streams int

	// Stall is how long a source may be silent in the middle of a stream; see [GatherConfig]. Default 30 s.
	Stall time.Duration

	// SegmentBytes is how much is fetched before a receipt is confirmed in between, if a manifest ends there. Default
	// 1 GiB.
	SegmentBytes int64

	// BytesPerSecond limits all transfers together, 0 for no limit.
	BytesPerSecond int64

	// Flow limits what comes from each source. Nil for no limit.
	Flow Flow

	// Awaited reports whether the files that a manifest adds come on carriers, so that they are fetched from nobody. Those of other
	// manifests are, though no receipt is due before a set is whole. Nil for none; see [Replicator.Reconsider].
	Awaited func(repository string, sequence uint64) bool

	// RetryMin and RetryMax bound the pause before a repository that failed is tried again; it doubles from one to the
	// other and is spread by half. Defaults 2 s and 5 min.
	RetryMin, RetryMax time.Duration

	Observer Observer     // nil for none
	Logger   *slog.Logger // nil for none
}

// Replicator keeps this centre's holdings. See the package comment.
type Replicator struct {
	c       Config
	limiter *Limiter
	whole   wholeSets

	mu       sync.Mutex // guards all below; held for look-ups only
	repos    map[string]*progress
	running  map[string]*attempt
	received map[string]uint64 // confirmed sequences that Holdings does not show yet
	damaged  map[string]bool   // files are gone, as was found since the last attempt began

	wake chan struct{} // a value after there may be something to do
}

// New returns a Replicator that does nothing until [Replicator.Run], or [ErrConfig].
func New(c Config) (*Replicator, error) {
	if c.Ledger == nil || c.OpenStore == nil || c.Documents == nil || c.Peers == nil || c.CacheDir == "" {
		return nil, fmt.Errorf("replicator: %w: Ledger, OpenStore, Documents, Peers and CacheDir are required", ErrConfig)
	}
	if c.Parallel <= 0 {
		c.Parallel = defaultParallel
	}
	if c.Turn <= 0 {
		c.Turn = defaultTurn
	}
	if c.Streams <= 0 {
		c.Streams = defaultStreams
	}
	if c.Stall <= 0 {
		c.Stall = defaultStall
	}
	if c.SegmentBytes <= 0 {
		c.SegmentBytes = defaultSegmentBytes
	}
	if c.RetryMin <= 0 {
		c.RetryMin = defaultRetryMin
	}
	if c.RetryMax <= 0 {
		c.RetryMax = defaultRetryMax
	}
	c.RetryMax = max(c.RetryMax, c.RetryMin)
	if c.Flow == nil {
		c.Flow = free
	}
	if c.Awaited == nil {
		c.Awaited = func(string, uint64) bool { return false }
	}
	if c.Observer == nil {
		c.Observer = silent{}
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if err := os.MkdirAll(c.CacheDir, 0o700); err != nil {
		return nil, fmt.Errorf("replicator: cache of sets: %w", err)
	}
	damaged, err := setCache(c.CacheDir).damaged()
	if err != nil {
		return nil, fmt.Errorf("replicator: damaged repositories: %w", err)
	}
	return &Replicator{c: c, limiter: NewLimiter(c.BytesPerSecond), repos: make(map[string]*progress),
		running: make(map[string]*attempt), received: make(map[string]uint64), damaged: damaged, wake: make(chan struct{}, 1)}, nil
}

// Mend has files of a repository fetched again that are gone or were moved aside as damaged, although its newest manifest is
// confirmed. On nil that is remembered until it is done, whatever happens to the process.
func (r *Replicator) Mend(repository string) error {
	if err := manifest.CheckRepository(repository); err != nil {
		return fmt.Errorf("mend: %w", err)
	}
	r.mu.Lock()
	r.damaged[repository] = true
	r.mu.Unlock()
	r.rouse()
	// An attempt that has mended it meanwhile leaves a mark behind, which costs one look at the files after a restart.
	if err := setCache(r.c.CacheDir).mark(repository); err != nil {
		return fmt.Errorf("mend %s: %w", repository, err)
	}
	return nil
}

// Again has everything tried now that waits after a failure, because its cause is gone.
func (r *Replicator) Again() { r.again("") }

// Reconsider has the work on an owner's repositories begun anew, because other manifests are awaited now. What has arrived stays.
func (r *Replicator) Reconsider(owner string) {
	r.mu.Lock()
	for id, a := range r.running {
		if r.repos[id].owner == owner {
			a.cancel(errPreempted)
		}
	}
	r.mu.Unlock()
	r.again(owner)
}

// again is Again for the repositories of one owner, or of all if that is empty.
func (r *Replicator) again(owner string) {
	r.mu.Lock()
	for _, p := range r.repos {
		if owner == "" || p.owner == owner {
			p.again()
		}
	}
	r.mu.Unlock()
	r.rouse()
}

// rouse has the loop look at everything.
func (r *Replicator) rouse() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run brings holdings up to date, and goes on as they change, until ctx ends; it returns an error matching ctx.Err() then.
// What fails is tried again after a pause; [Replicator.Status] tells why it failed. Run must not be called twice at once.
func (r *Replicator) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	done := make(chan struct{}, r.c.Parallel)
	var again time.Duration // pause of the loop itself, when the ledger cannot be read
	for {
		wait, err := r.dispatch(ctx, &wg, done)
		if err != nil && ctx.Err() == nil {
			again = min(max(2*again, r.c.RetryMin), r.c.RetryMax)
			wait = jitter(again)
			r.c.Logger.WarnContext(ctx, "holdings cannot be read", "err", err)
		} else {
			again = 0
		}
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			timer.Stop()
			return fmt.Errorf("replicate: %w", ctx.Err())
		case <-r.c.Ledger.Changed():
			pause(ctx, changePause)
		case <-done:
		case <-r.wake:
		case <-timer.C:
		}
		timer.Stop()
	}
}

// dispatch starts work on as many repositories as may run, and returns when the next one that pauses after a failure is due. Those
// that had a turn and are not up to date come after the others, who was served last at the end; otherwise the plan's order holds. But what
// was passed over for longer than longestWait goes first, so that nothing waits for ever behind what is more urgent. The
// repositories of one owner share a link, so the less urgent wait, or are preempted.
func (r *Replicator) dispatch(ctx context.Context, wg *sync.WaitGroup, done chan<- struct{}) (time.Duration, error) {
	holdings, err := r.c.Ledger.Holdings(ctx)
	if err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget(holdings)
	wait := r.c.RetryMax
	now := time.Now()
	plan := r.candidates(holdings, now)
	running := slices.DeleteFunc(slices.Clone(plan), func(c *candidate) bool { return c.running == nil })
	for _, c := range running {
		if c.blocker(plan, now) != nil {
			c.running.cancel(errPreempted)
		}
	}
	for _, c := range slices.SortedStableFunc(slices.Values(plan), func(a, b *candidate) int {
		if a.overdue != b.overdue {
			return map[bool]int{true: -1, false: 1}[a.overdue]
		}
		return a.served.Compare(b.served)
	}) {
		if now.Before(c.due) {
			wait = min(wait, c.due.Sub(now))
			continue
		}
		for u := c; u != nil && c.running == nil; u = c.blocker(plan, now) {
			c = u // runs in its place
		}
		if c.running != nil {
			continue
		}
		if len(r.running) >= r.c.Parallel {
			c.preempt(running)
			break // the end of an attempt wakes the loop
		}
		turn, cancel := context.WithCancelCause(context.WithValue(ctx, urgencyKey{}, c.urgency)) // no deadline: the sources would act on it first
		c.running = &attempt{cancel, c.overdue}
		r.running[c.Holding.Repository] = c.running
		wg.Go(func() {
			defer cancel(nil)
			defer time.AfterFunc(r.c.Turn, func() { cancel(nil) }).Stop()
			r.work(ctx, turn, c.Holding, c.p)
			select { // one token is enough: the loop looks at everything when it wakes
			case done <- struct{}{}:
			default:
			}
		})
	}
	if len(r.running) > 1 && slices.ContainsFunc(plan, func(c *candidate) bool { return c.running != nil && !c.failed.IsZero() }) {
		wait = min(wait, r.c.RetryMin) // it preempts others once its data comes
	}
	return wait, nil
}

// forget drops what is not assigned any more and makes room for what is new. r.mu is held.
func (r *Replicator) forget(holdings []Holding) {
	assigned := make(map[string]bool, len(holdings))
	for _, h := range holdings {
		assigned[h.Repository] = true
		last, _ := h.last()
		if p := r.repos[h.Repository]; p == nil || r.running[h.Repository] == nil && p.snapshot().Target > last.Sequence { // or the chain was cut
			delete(r.received, h.Repository)
			r.repos[h.Repository] = newProgress(h)
		}
		// A receipt that the registry shows is the registry's to take back. One that it still does not show is confirmed again,
		// because a recovery of the network drops the entries that only its lost leader had.
		if h.Receipted >= r.received[h.Repository] || time.Since(r.repos[h.Repository].confirmed) >= r.c.RetryMax {
			delete(r.received, h.Repository)
		}
	}
	for id := range r.repos {
		if !assigned[id] && r.running[id] == nil {
			r.whole.drop(id)
			delete(r.repos, id)
			delete(r.received, id)
		}
	}
}

// work makes one attempt at a repository and notes how it went.
func (r *Replicator) work(ctx, turn context.Context, h Holding, p *progress) {
	defer func() {
		r.mu.Lock()
		delete(r.running, h.Repository)
		r.mu.Unlock()
	}()
	r.mu.Lock()
	mending := r.damaged[h.Repository]
	delete(r.damaged, h.Repository)
	r.mu.Unlock()
	waits, failed := p.start()
	k := keeper{r: r, h: h, p: p, mending: mending}
	err := k.run(turn)
	if mending {
		r.mended(h.Repository, err == nil || errors.Is(err, errAwaited))
	}
	switch {
	case err == nil:
		if p.succeed(); failed { // the link is back, so no backoff may change the order
			r.again(h.Owner)
		}
	case ctx.Err() != nil:
		p.stop(ctx.Err())
	case errors.Is(context.Cause(turn), errPreempted):
		p.yield(waits)
	case turn.Err() != nil:
		p.interrupt()
		r.c.Logger.InfoContext(ctx, "repository is not up to date yet, others get their turn", "chunk", h.Repository, "dur", r.c.Turn)
	default:
		again := p.fail(err, r.c.RetryMin, r.c.RetryMax)
		level := slog.LevelWarn
		if errors.Is(err, ErrPaused) || errors.Is(err, errAwaited) {
			level = slog.LevelDebug // somebody wanted it so
		}
		if errors.Is(err, ErrFull) || errors.Is(err, ErrQuota) || errors.Is(err, ErrInconsistent) || errors.Is(err, manifest.ErrChain) {
			level = slog.LevelError // does not pass by itself
		}
		r.c.Logger.Log(ctx, level, "repository is not up to date, will try again", "chunk", h.Repository, "dur", again, "err", err)
	}
}

// mended notes how an attempt ended that began with damage.
func (r *Replicator) mended(repository string, whole bool) {
	r.mu.Lock()
	if !whole {
		r.damaged[repository] = true
	}
	damaged := r.damaged[repository] // or found since it began
	r.mu.Unlock()
	if !damaged {
		setCache(r.c.CacheDir).unmark(repository)
	}
}

// confirmed notes a receipt that the registry took.
func (r *Replicator) confirmed(receipt Receipt) {
	r.mu.Lock()
	r.received[receipt.Repository] = receipt.Sequence
	r.repos[receipt.Repository].confirmed = time.Now()
	r.mu.Unlock()
	r.c.Observer.Confirmed(receipt)
}
