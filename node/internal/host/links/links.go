// Package links holds what copies take of the lines between this centre and others to what was configured, keeps the pauses that people have
// ordered, and knows which lines keep breaking.
package links

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/replication"
)

// Direction is which way something flows.
type Direction int

// The directions.
const (
	In Direction = iota
	Out
)

// Pause says that nothing is copied between this centre and another one until somebody ends it.
type Pause struct {
	Centre string    `json:"centre"`
	Since  time.Time `json:"since"`
	By     string    `json:"by"`
	Reason string    `json:"reason,omitempty"`
}

// Links is safe for concurrent use.
type Links struct {
	file  durable.JSONFile[[]Pause]
	rules []config.Link

	mu       sync.Mutex // guards all below; held while pauses are written
	pauses   []Pause    // by centre
	limiters map[lane]*replication.Limiter
}

// lane is one direction of a line; that without a centre is all lines together.
type lane struct {
	direction Direction
	centre    string
}

// Open reads the pauses that are kept in the file at path, which need not exist.
func Open(path string, rules []config.Link) (*Links, error) {
	l := &Links{file: durable.JSONFile[[]Pause]{Path: path, Indent: "  ", Newline: true, Checksum: true}, rules: rules, limiters: map[lane]*replication.Limiter{}}
	if _, err := l.file.Load(&l.pauses); err != nil {
		return nil, fmt.Errorf("paused links, remove %s if none is paused: %w", path, err)
	}
	return l, nil
}

// Pauses lists what is paused, by centre.
func (l *Links) Pauses() []Pause {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.pauses)
}

// Pause stops copying to and from a centre, also after a restart. One that is paused already keeps its reason.
func (l *Links) Pause(p Pause) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, there := l.find(p.Centre)
	if there {
		return nil
	}
	return l.keep(slices.Insert(slices.Clone(l.pauses), at, p))
}

// Resume ends a pause, if there is one.
func (l *Links) Resume(centre string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, there := l.find(centre)
	if !there {
		return nil
	}
	return l.keep(slices.Delete(slices.Clone(l.pauses), at, at+1))
}

func (l *Links) find(centre string) (int, bool) {
	return slices.BinarySearchFunc(l.pauses, centre, func(p Pause, c string) int { return strings.Compare(p.Centre, c) })
}

// keep makes pauses durable, and only then holds to them. l.mu is held.
func (l *Links) keep(pauses []Pause) error {
	if err := l.file.Save(pauses); err != nil {
		return fmt.Errorf("keep paused links: %w", err)
	}
	l.pauses = pauses
	return nil
}

// Wait returns once n more bytes may flow between this centre and another one, or with an error matching [replication.ErrPaused] if nothing may
// flow now.
func (l *Links) Wait(ctx context.Context, d Direction, centre string, n int) error {
	limiters, err := l.limits(d, centre, time.Now())
	if err != nil {
		return err
	}
	return wait(ctx, limiters, n)
}

// WaitForRegistry is [Links.Wait] for a snapshot of the registry, without which a centre cannot work. It ignores what would never end by
// itself: a pause, and a calendar that is closed all week.
func (l *Links) WaitForRegistry(ctx context.Context, d Direction, centre string, n int) error {
	now := time.Now()
	for hour := time.Duration(0); l.closed(centre, now) && hour < 7*24; hour++ {
		if !l.closed(centre, now.Add(hour*time.Hour)) {
			return closedError(centre)
		}
	}
	l.mu.Lock()
	limiters := l.rates(d, centre, now)
	l.mu.Unlock()
	return wait(ctx, limiters, n)
}

func wait(ctx context.Context, limiters []*replication.Limiter, n int) error {
	for _, limiter := range limiters {
		if err := limiter.Wait(ctx, n); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (l *Links) limits(d Direction, centre string, now time.Time) (limiters []*replication.Limiter, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, there := l.find(centre); there {
		p := l.pauses[at]
		return nil, fmt.Errorf("between %s and this centre, since %s by %s: %w", centre, p.Since.UTC().Format(time.RFC3339), p.By, replication.ErrPaused)
	}
	if l.closed(centre, now) {
		return nil, closedError(centre)
	}
	return l.rates(d, centre, now), nil
}

func closedError(centre string) error {
	return fmt.Errorf("between %s and this centre at this hour, by links in the configuration: %w", centre, replication.ErrPaused)
}

// rule returns the index of the rule in force for a line, or -1.
func (l *Links) rule(line string, at time.Time) int {
	return slices.IndexFunc(l.rules, func(r config.Link) bool { return r.Centre == line && r.Fits(at) })
}

func (l *Links) closed(centre string, at time.Time) bool {
	return slices.ContainsFunc([]int{l.rule("", at), l.rule(centre, at)}, func(i int) bool { return i >= 0 && l.rules[i].Closed })
}

// rates returns the limiters in force. l.mu is held.
func (l *Links) rates(d Direction, centre string, now time.Time) (limiters []*replication.Limiter) {
	for _, line := range []string{"", centre} {
		i := l.rule(line, now)
		if i < 0 || l.rules[i].Closed {
			continue
		}
		limiter := l.limiters[lane{d, line}]
		if limiter == nil {
			limiter = replication.NewLimiter(0)
			l.limiters[lane{d, line}] = limiter
		}
		limiter.SetRate(l.rules[i].BytesPerSecond)
		limiters = append(limiters, limiter)
	}
	return limiters
}
