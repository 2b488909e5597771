package links

import (
	"slices"
	"sync"
	"time"
)

// A line is unsteady after so many breaks within a time. One is a restart at the other end.
const (
	unsteadyBreaks = 3
	unsteadyWithin = time.Hour

	// sameBreak is how far apart the streams of one line notice that it broke.
	sameBreak = time.Second
)

// Breaks remembers when lines broke in the middle of a copy. The zero value is ready, and safe for concurrent use.
type Breaks struct {
	mu   sync.Mutex             // guards last
	last map[string][]time.Time // by centre, unsteadyBreaks at most
}

// Note counts a break of the line to a centre.
func (b *Breaks) Note(centre string, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	last := b.last[centre]
	if len(last) > 0 && at.Sub(last[len(last)-1]) < sameBreak {
		return
	}
	if b.last == nil {
		b.last = map[string][]time.Time{}
	}
	b.last[centre] = append(last[max(0, len(last)+1-unsteadyBreaks):], at)
}

// Unsteady returns the centres whose lines have broken three times in the last hour, sorted.
func (b *Breaks) Unsteady(now time.Time) (centres []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for centre, last := range b.last {
		if len(last) == unsteadyBreaks && now.Sub(last[0]) < unsteadyWithin {
			centres = append(centres, centre)
		}
	}
	slices.Sort(centres)
	return centres
}
