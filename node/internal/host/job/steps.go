package job

import (
	"context"
	"sync"
	"time"

	"dengbei/node/internal/host/tick"
)

const (
	// stepPoll is how often the wall clock is read.
	stepPoll = time.Second
	// minStep is the smallest advance between two readings that counts as a step.
	minStep = 5 * time.Second
)

// clockSteps reports forward steps of the wall clock. Timers do not count the time for which a machine was suspended, so without it an
// overdue job would wait for up to another period.
type clockSteps struct {
	now func() time.Time // without a monotonic reading

	mu   sync.Mutex // guards next, held for an instant
	next chan struct{}
}

func newClockSteps() *clockSteps {
	return &clockSteps{now: func() time.Time { return time.Now().Round(0) }, next: make(chan struct{})}
}

// stepped returns a channel that is closed at the next step.
func (c *clockSteps) stepped() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.next
}

// watch looks for steps until ctx ends.
func (c *clockSteps) watch(ctx context.Context) {
	for last := c.now(); ctx.Err() == nil; {
		Sleep(ctx, tick.Align(stepPoll))
		now := c.now()
		if now.Sub(last) >= minStep {
			c.mu.Lock()
			close(c.next)
			c.next = make(chan struct{})
			c.mu.Unlock()
		}
		last = now
	}
}

// Due reports whether work is due that recurs with a period, and whose next time was stored. A time more than a period and a day ahead was
// stored under a wrong clock, and would stop the work until then.
func Due(next, now time.Time, period time.Duration) bool {
	return !now.Before(next) || next.Sub(now) > period+24*time.Hour
}
