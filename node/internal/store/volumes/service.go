package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/tick"
)

const (
	probeEvery  = 3 * time.Second
	workEvery   = 5 * time.Second
	sampleEvery = time.Hour
)

// Contents is what volumes need from whoever knows what repositories have to contain.
type Contents interface {
	// ReportSuspect has a damaged file repaired, and does not wait for that.
	ReportSuspect(repository, name string, err error)
	// Replaceable returns an error unless other centres have all that this one has of a repository.
	Replaceable(ctx context.Context, repository string) error
	// Refill fetches the files of a repository from other centres.
	Refill(ctx context.Context, repository string) error
}

// Service watches the volumes, and carries out moves, drains and refills. It is safe for concurrent use.
type Service struct {
	set      *Set
	contents Contents

	admin sync.Mutex        // held while a volume is added, drained or given up
	moves map[string]*mover // under way, by repository; only the job uses it

	mu       sync.Mutex // guards the rest
	failures map[string]error
	locked   map[string]Wait // by repository: object lock keeps what a move has left
}

// NewService returns the service. Nothing runs before its jobs are started.
func NewService(set *Set, contents Contents) *Service {
	return &Service{set: set, contents: contents, moves: map[string]*mover{}, failures: map[string]error{}, locked: map[string]Wait{}}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	retry := job.Backoff{First: workEvery, Max: time.Minute}
	return []job.Job{
		job.Loop("volume-probes", s.probe),
		{Name: "volume-space", Every: sampleEvery, Retry: retry, Failure: job.Warn("the size of a volume is not known"), Run: job.Plain(s.sample)},
		{Name: "volume-moves", Every: workEvery, Retry: retry, Failure: job.Warn("a repository is not moved yet"), Run: job.Plain(s.moveAll)},
		{Name: "volume-refills", Every: workEvery, Retry: retry, Failure: job.Warn("a repository is not refilled yet"), Run: job.Plain(s.refillAll)},
	}
}

func (s *Service) probe(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for ctx.Err() == nil {
		for _, v := range s.set.all() {
			if v.id != "" {
				v.probe(&running, !s.set.state.Load().drained(v.Name), s.set.log)
			}
		}
		job.Sleep(ctx, tick.Align(probeEvery))
	}
}

// sample notes the size of each reachable volume.
func (s *Service) sample(ctx context.Context) error {
	var failed error
	for _, v := range s.set.all() {
		if v.added() && v.lastFault() == nil {
			failed = errors.Join(failed, s.set.sample(ctx, v))
		}
	}
	return errors.Join(failed, s.set.history.save(s.set.cfg))
}

func (s *Set) sample(ctx context.Context, v *volume) error {
	v.mu.Lock()
	due := time.Now().After(v.recounts)
	v.mu.Unlock()
	if due {
		if err := v.do(true, func() error { return v.backend.Recount(ctx) }); err != nil {
			return err
		}
		v.mu.Lock()
		v.recounts = time.Now().Add(day)
		v.mu.Unlock()
	}
	if days, err := v.backend.LockDays(ctx); err == nil {
		v.lockDays.Store(days)
	}
	_, err := s.measure(v, "")
	return err
}

// entries returns where every repository lies, those of the data directory included.
func (s *Set) entries(ctx context.Context) (map[string]entry, error) {
	all := map[string]entry{}
	found, err := s.all()[0].list(ctx)
	for _, f := range found {
		all[f.Repository] = entry{Held: f.Held, Volume: config.DataVolume}
	}
	maps.Copy(all, s.state.Load().Repositories)
	return all, err
}

// each does some work for those repositories that want it, and keeps what comes of it for the operator.
func (s *Service) each(ctx context.Context, all map[string]entry, work func(context.Context, *Repository) error) (failed error) {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		err := work(ctx, s.set.repository(id, all[id].Held))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.mu.Lock()
		if delete(s.failures, id); err != nil {
			s.failures[id], failed = err, errors.Join(failed, fmt.Errorf("%s: %w", id, err))
		}
		s.mu.Unlock()
	}
	return failed
}

func (s *Service) refillAll(ctx context.Context) error {
	all := maps.Clone(s.set.state.Load().Repositories)
	maps.DeleteFunc(all, func(_ string, e entry) bool { return !e.Refill })
	return s.each(ctx, all, func(ctx context.Context, r *Repository) error {
		p, err := r.reopen(true)
		if err == nil {
			err = s.contents.Refill(ctx, r.owner.Repository)
		}
		if err != nil {
			return err
		}
		return s.set.changeEntry(r, func(e entry) (entry, error) {
			e.Refill = e.Volume != p.Name // that volume was given up too
			return e, nil
		})
	})
}

func (s *Service) moveAll(ctx context.Context) error {
	if len(s.set.all()) == 1 {
		return nil
	}
	if err := s.set.scan(); err != nil && !errors.Is(err, ErrUnreachable) {
		return err
	}
	all, err := s.set.entries(ctx)
	maps.DeleteFunc(all, func(_ string, e entry) bool { return e.Refill })
	return errors.Join(err, s.each(ctx, all, func(ctx context.Context, r *Repository) error {
		err := s.plan(ctx, r)
		if e, _ := r.entry(); err == nil && e.Target != "" {
			err = s.move(ctx, r, e.Target)
		} else {
			delete(s.moves, r.owner.Repository)
		}
		return errors.Join(err, s.removeOthers(ctx, r))
	}))
}

// removeOthers deletes what moves have left of a repository. Waiting for object lock is no failure.
func (s *Service) removeOthers(ctx context.Context, r *Repository) (err error) {
	id := r.owner.Repository
	wait := s.locked[id] // only this job writes it
	if !wait.Due(time.Now()) {
		return nil
	}
	var locks Locks
	e, _ := r.entry()
	for _, name := range e.Others {
		err = errors.Join(err, locks.Add(r.removeFrom(ctx, name)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.locked, id); locks.Longest != nil {
		s.locked[id] = wait.After(locks.Longest, time.Now())
	}
	return err
}

// plan gives a target to a repository whose volume is draining or full.
func (s *Service) plan(ctx context.Context, r *Repository) error {
	e, _ := r.entry()
	draining := s.set.state.Load().Volumes[e.Volume].Draining
	if full := r.full.Swap(false); e.Target != "" || !draining && !full {
		return nil
	}
	need, err := r.sizeBytes(ctx)
	if err != nil {
		return err
	}
	if !draining { // it has to be better off there, or it would move back and forth
		from, err := s.set.volume(e.Volume)
		if err != nil {
			return err
		}
		now, err := s.set.space(from, dirOf(r.owner))
		if err != nil {
			return err
		}
		need += 2*s.set.room(from, now) + growthBytes
	}
	to, err := s.set.choose(r.owner, e.Volume, need)
	if err != nil && !draining {
		return nil // the full volume has its own alarm
	}
	if err != nil {
		return err
	}
	return s.set.changeEntry(r, func(e entry) (entry, error) {
		if e.Target == "" && e.Volume != to.Name {
			e.Target = to.Name
		}
		return e, nil
	})
}

// growthBytes is the least room that a repository must gain by leaving a full volume: two packs.
const growthBytes = 32 << 20

// move takes a repository to its target, or as far as it gets.
func (s *Service) move(ctx context.Context, r *Repository, target string) error {
	id := r.owner.Repository
	from, err := r.current()
	if err != nil {
		return err
	}
	to, err := s.set.volume(target)
	if err != nil {
		return err
	}
	m := s.moves[id]
	if m == nil || m.to.volume != to {
		m = &mover{repository: r, verified: map[chunkstore.Name]bool{}, damaged: s.contents.ReportSuspect}
	}
	if e, _ := r.entry(); !slices.Contains(e.Others, target) {
		if _, err := to.open(r.owner, false); err == nil {
			return fmt.Errorf("%s has a second copy that is not in use: remove it first", to.location(r.owner))
		} else if !errors.Is(err, chunkstore.ErrNotRepository) {
			return err
		}
		err := s.set.changeEntry(r, func(e entry) (entry, error) {
			if e.Target != target {
				return e, errors.New("the move was called off")
			}
			e.Others = append(slices.Clone(e.Others), target)
			return e, nil
		})
		if err != nil {
			return err
		}
	}
	m.from = from
	if m.to, err = to.open(r.owner, true); err != nil {
		return err
	}
	s.moves[id] = m
	if err := m.run(ctx); err != nil {
		return fmt.Errorf("move to %s: %w", target, err)
	}
	delete(s.moves, id)
	s.set.log.Info("repository moved", "repository", id, "from", from.Name, "to", target)
	return nil
}
