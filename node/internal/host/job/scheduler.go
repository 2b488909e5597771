package job

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/tick"
)

const (
	// pollEvery is how often [Job.Version] is read.
	pollEvery = time.Second
	// replacedRetry is the longest delay after a run that read a registry state which a snapshot has replaced.
	replacedRetry = time.Second
)

// Status is what a job has done since the node started. Times are zero for "never".
type Status struct {
	Name        string
	Running     bool // a run is under way
	Skipped     bool // its latest run was: see [Job.When]
	LastSuccess time.Time
	LastFailure time.Time
	LastError   error // of the last failure; a later success keeps it
	Failures    uint64
}

// Scheduler runs jobs. It is safe for concurrent use.
type Scheduler struct {
	log       *slog.Logger
	incidents *incident.Reporter
	replaced  error
	steps     *clockSteps
	position  func() uint64
	changes   changes

	mu       sync.Mutex // guards the rest, held for an instant
	status   map[string]Status
	activity map[string]activity
}

// NewScheduler returns a scheduler that reports failures to log and incidents. replaced is the error of a run that read a registry state
// which a snapshot has replaced.
func NewScheduler(log *slog.Logger, incidents *incident.Reporter, replaced error) *Scheduler {
	return &Scheduler{
		log: log, incidents: incidents, replaced: replaced, steps: newClockSteps(), position: func() uint64 { return 0 },
		status: map[string]Status{}, activity: map[string]activity{},
	}
}

// Run runs each job in its own goroutine and returns when all have ended, at the latest soon after ctx has.
func (s *Scheduler) Run(ctx context.Context, jobs ...Job) {
	var watching, running sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	defer watching.Wait()
	defer stop()
	watching.Go(func() { s.steps.watch(ctx) })
	for _, j := range jobs {
		if j.Run == nil {
			continue
		}
		s.update(j.Name, func(*Status) {})
		running.Go(func() { s.loop(ctx, j) })
	}
	running.Wait()
}

// Status lists the jobs that were started, by name.
func (s *Scheduler) Status() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.status), func(a, b Status) int { return cmp.Compare(a.Name, b.Name) })
}

func (s *Scheduler) update(name string, change func(*Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.status[name]
	status.Name = name
	change(&status)
	s.status[name] = status
}

func (s *Scheduler) loop(ctx context.Context, j Job) {
	if j.Stop != nil {
		defer j.Stop()
	}
	defer s.noteActivity(j, func(a *activity) { *a = activity{} })

	var backoff time.Duration
	if j.Delay > 0 {
		watcher{steps: s.steps}.await(ctx, j.Delay)
	}
	for ctx.Err() == nil {
		s.noteDue(j)
		if j.Gate != nil {
			j.Gate(ctx)
			if ctx.Err() != nil {
				return
			}
		}

		position, w := s.position(), s.watch(j)
		if j.When != nil && !j.When() {
			s.update(j.Name, func(st *Status) { st.Skipped = true })
			s.noteDone(j, position, 0, nil)
			w.await(ctx, j.skippedFor())
			continue
		}
		next, err := s.runOnce(ctx, j)
		s.noteDone(j, position, next, err)
		h, _ := errors.AsType[handled](err)
		switch {
		case h.final, err == nil && j.Once:
			return
		case err == nil:
			backoff = 0
		case errors.Is(err, s.replaced):
			next = min(cmp.Or(j.Every, replacedRetry), replacedRetry)
		default:
			backoff = j.Retry.after(backoff)
			next = cmp.Or(next, backoff)
		}
		if next == Now { // it has found work, which may give others some
			s.Wake()
		}
		if next > 0 {
			w.changed = nil // a busy registry must not cut a backoff short
		} else if w.pause(ctx, j.Pause) {
			continue
		}
		if next == 0 {
			next, w.woken = s.period(j)
			next = tick.Align(next)
		}
		if w.await(ctx, next) {
			backoff = 0
		}
	}
}

// runOnce runs a job, and records and reports the result. A run that was cut off by a stop, or by a snapshot that replaced the registry
// state, is neither a success nor a failure.
func (s *Scheduler) runOnce(ctx context.Context, j Job) (time.Duration, error) {
	s.update(j.Name, func(st *Status) { st.Running, st.Skipped = true, false })
	next, err := j.Run(ctx)
	cutOff := ctx.Err() != nil || errors.Is(err, s.replaced)
	s.update(j.Name, func(st *Status) {
		st.Running = false
		switch {
		case cutOff:
		case err == nil:
			st.LastSuccess = s.steps.now()
			st.LastFailure = notAfter(st.LastFailure, st.LastSuccess)
		default:
			st.LastFailure, st.LastError = s.steps.now(), err
			st.LastSuccess = notAfter(st.LastSuccess, st.LastFailure)
			st.Failures++
		}
	})
	if _, reported := errors.AsType[handled](err); err == nil || cutOff || reported {
		return next, err
	}
	if r := j.Failure; r.alarm != "" {
		s.incidents.Raise(r.alarm, r.what, err)
	} else {
		s.log.Log(ctx, r.level, cmp.Or(r.message, "a background job failed"), "job", j.Name, "err", err)
	}
	return next, err
}

// notAfter keeps an earlier result before the latest one, though the clock was set back between them.
func notAfter(earlier, latest time.Time) time.Time {
	if earlier.After(latest) {
		return latest.Add(-time.Millisecond)
	}
	return earlier
}

// watcher holds what a job saw before a run.
type watcher struct {
	changed <-chan struct{}
	woken   <-chan struct{} // while the job rests
	settle  time.Duration
	isNew   func() bool // polls the version; nil if there is none
	due     func()      // is told of a change
	steps   *clockSteps

	nextPoll func() (regular <-chan time.Time, early <-chan struct{})
}

func (s *Scheduler) watch(j Job) watcher {
	w := watcher{steps: s.steps, settle: j.Settle, due: func() { s.noteActivity(j, func(a *activity) { a.due = true }) }}
	if j.Changed != nil {
		w.changed = j.Changed()
	}
	if j.Version != nil {
		seen := j.Version()
		w.isNew = func() bool {
			position := s.position()
			isNew := j.Version() != seen
			s.noteActivity(j, func(a *activity) { a.position, a.due = position, isNew })
			return isNew
		}
		w.nextPoll = func() (<-chan time.Time, <-chan struct{}) {
			pause, woken := s.period(Job{Every: pollEvery, Restless: j.Restless})
			return tick.After(pause), woken
		}
	}
	return w
}

// pause returns after d, and reports whether a change has come meanwhile.
func (w watcher) pause(ctx context.Context, d time.Duration) (changed bool) {
	if d <= 0 {
		return false
	}
	over, cancel := context.WithTimeout(ctx, d)
	defer cancel()

	select {
	case <-over.Done():
		return false
	case <-w.changed:
		w.due()
		<-over.Done()
		Sleep(ctx, w.settle)
		return true
	}
}

// await returns when the next run is due: after limit, unless that is 0, or after a change. It reports whether the version is new.
func (w watcher) await(ctx context.Context, limit time.Duration) (newVersion bool) {
	if limit == Now {
		return false
	}
	var due, poll <-chan time.Time
	var pollNow <-chan struct{}
	if limit > 0 {
		t := time.NewTimer(limit)
		defer t.Stop()
		due = t.C
	}
	if w.isNew != nil {
		poll, pollNow = w.nextPoll()
	}
	for dueAt := w.steps.now().Add(limit); ; {
		select {
		case <-ctx.Done():
			return false
		case <-w.steps.stepped():
			if limit > 0 && Due(dueAt, w.steps.now(), limit) {
				return false
			}
		case <-due:
			return w.isNew != nil && w.isNew()
		case <-w.woken:
			return false
		case <-w.changed:
			w.due()
			Sleep(ctx, w.settle)
			return false
		case <-poll:
			if poll, pollNow = w.nextPoll(); w.isNew() {
				return true
			}
		case <-pollNow:
			if poll, pollNow = w.nextPoll(); w.isNew() {
				return true
			}
		}
	}
}
