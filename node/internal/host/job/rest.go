package job

import (
	"context"
	"sync"
	"time"
)

// A polling job finds work only after something has happened: a change of the registry, a call, or another job's work. So it looks less and
// less often while nothing does, and at once when something has.

const (
	// restAfter leaves time for what follows a change by itself.
	restAfter = 20 * time.Second

	// A resting job still looks after so many of its periods, and at least that often: some work becomes due by time alone.
	restPeriods = 8
	longestRest = 30 * time.Second
)

// changes is when something has last happened at this node.
type changes struct {
	mu   sync.Mutex // guards the rest, held for an instant
	at   time.Time
	next chan struct{} // closed at the next change; nil while no job rests
}

// Wake tells the polling jobs that there may be work. It does not block.
func (s *Scheduler) Wake() {
	c := &s.changes
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.at = time.Now(); c.next != nil {
		close(c.next)
		c.next = nil
	}
}

// WakeJob wakes the others whenever the channel that changed returns has delivered.
func (s *Scheduler) WakeJob(changed func() <-chan struct{}) Job {
	return Job{Name: "wake-jobs", Changed: changed, Pause: time.Second, Run: Plain(func(context.Context) error {
		s.Wake()
		return nil
	})}
}

// period returns the pause before a job's next regular run, and a channel that ends it early, or nil.
func (s *Scheduler) period(j Job) (time.Duration, <-chan struct{}) {
	if !j.isPolling() || j.Restless {
		return j.Every, nil
	}

	c := &s.changes
	c.mu.Lock()
	defer c.mu.Unlock()

	rest := min((time.Since(c.at)-restAfter)/2, restPeriods*j.Every, longestRest)
	if c.at.IsZero() || rest <= j.Every {
		return j.Every, nil
	}
	if c.next == nil {
		c.next = make(chan struct{})
	}
	return rest, c.next
}
