package offsite

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/replication"
)

// Counting what holders lack reads much of the log and waits for them, so pages and metrics have the last count.
const (
	lagEvery     = 5 * time.Minute
	lagWhenAsked = 5 * time.Second
)

// lag is what the holders lacked at the last count.
type lag struct {
	mu     sync.Mutex            // guards the rest
	copies []*nodepb.OffsiteCopy // of which none is changed
	age    time.Duration
	undue  time.Duration // the age without the copies that travel by drive
	asked  bool          // since, about a copy that lags
}

// Age returns that of the oldest record that a holder lacked.
func (l *lag) Age() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.age
}

// Describe gives copies that lag what was counted of them, unless they have got on since.
func (l *lag) Describe(copies []*nodepb.OffsiteCopy) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for at, c := range copies {
		if c.GetSequence() >= c.GetNewest() {
			continue
		}
		l.asked = true
		i := slices.IndexFunc(l.copies, func(old *nodepb.OffsiteCopy) bool {
			return old.GetRepository() == c.GetRepository() && old.GetCentre() == c.GetCentre() && old.GetSequence() == c.GetSequence()
		})
		if i >= 0 {
			counted := proto.CloneOf(l.copies[i])
			counted.BehindMore, counted.Newest = counted.GetBehindMore() || counted.GetNewest() < c.GetNewest(), c.GetNewest()
			copies[at] = counted
		}
	}
}

// LagWasAsked reports whether somebody has asked about a copy that lags since the last call.
func (s *Service) LagWasAsked() (asked bool) {
	s.lagState.mu.Lock()
	defer s.lagState.mu.Unlock()
	asked, s.lagState.asked = s.lagState.asked, false
	return asked
}

// lagJob counts every few minutes for the history, and every few seconds while somebody looks.
func (s *Service) lagJob() job.Job {
	next := time.Now().Add(lagWhenAsked)
	return job.Job{
		Name: "copy-lag", Every: lagWhenAsked, When: func() bool { return s.LagWasAsked() || time.Now().After(next) },
		Failure: job.Alarm(alarm.Failure, message.New("copy.lag_unrecorded")),
		Run: job.Plain(func(ctx context.Context) error {
			due := time.Now().After(next)
			err := s.NoteLag(ctx, time.Now())
			if due {
				next, err = time.Now().Add(lagEvery), errors.Join(err, s.noteDay(ctx))
			}
			if errors.Is(err, registry.ErrRebuilding) { // as after an upgrade; the catalogue has its own status
				return job.Handled(err)
			}
			return err
		}),
	}
}

// NoteLag counts what the holders lack.
func (s *Service) NoteLag(ctx context.Context, now time.Time) error {
	copies, err := s.CopiesAskedFor()
	if err == nil {
		err = s.countLag(ctx, copies)
	}
	if err != nil {
		return err
	}
	pending, err := s.pendingSeedings()
	if err != nil {
		return err
	}
	var all, undue time.Duration
	for _, c := range copies {
		var age time.Duration
		if c.GetBehindMore() { // older than all that was looked at
			state := s.ledger.State()
			oldest, err := state.Records(state.Size()-countedEntries, 1)
			if err != nil {
				return err
			}
			for _, rec := range oldest {
				age = max(age, s.lagState.Age(), now.Sub(time.UnixMilli(rec.GetRegisteredAtMillis())))
			}
		}
		if c.GetBehindSinceMillis() > 0 {
			age = max(age, now.Sub(time.UnixMilli(c.GetBehindSinceMillis())))
		}
		state := replication.State(c.GetProgress().GetState())
		stuck := state == replication.StateFailed || state == replication.StateFull
		if all = max(all, age); stuck || !travelsByDrive(pending[c.GetCentre()], c.GetRepository(), c.GetSequence()) {
			undue = max(undue, age)
		}
	}
	s.lagState.mu.Lock()
	defer s.lagState.mu.Unlock()
	s.lagState.copies, s.lagState.age, s.lagState.undue = copies, all, undue
	return nil
}

// countLag finds out what copies lack, and how their holders get on.
func (s *Service) countLag(ctx context.Context, copies []*nodepb.OffsiteCopy) (err error) {
	for _, c := range copies {
		if c.BehindBytes, err = s.addedSince(c); err != nil {
			return err
		}
	}
	s.askProgress(ctx, copies)
	return s.lacking(copies)
}

// Lag returns the age of the oldest record that a holder lacked at the last count, unless it was waiting for drives.
func (s *Service) Lag() time.Duration {
	s.lagState.mu.Lock()
	defer s.lagState.mu.Unlock()
	return s.lagState.undue
}
