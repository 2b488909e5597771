package search

import "time"

// maxYield is how long a job lets other work go first before it takes one step. Work that never ends slows it down, and does not stop it.
const maxYield = time.Minute

// yielding is since when a job has let deliveries, copies and restores go first. Only that job uses it.
type yielding struct{ since time.Time }

// to reports whether the job is to wait now.
func (y *yielding) to(busy bool) bool {
	if !busy || !y.since.IsZero() && time.Since(y.since) > maxYield {
		y.since = time.Time{}
	} else if y.since.IsZero() {
		y.since = time.Now()
	}
	return !y.since.IsZero()
}

// Work below these bounds is done at once: it costs little, and a small record is found as soon as it is registered.
const (
	fewFiles = 200
	fewBytes = 16 << 20
)

// busy reports whether large lists and texts are to wait. They do not while a search waits for them.
func (s *Service) busy() bool {
	return s.cfg.Busy() && time.Since(time.UnixMilli(s.lastAwaited.Load())) > maxWait
}
