// Package stall stops waiting for calls that cannot be cancelled, such as system calls on a hung mount.
package stall

import (
	"errors"
	"sync/atomic"
	"time"
)

// ErrStalled is returned for a call that was abandoned, or not begun because an abandoned one has not returned.
var ErrStalled = errors.New("it does not answer")

// checkEvery is how often a waiting caller decides whether to go on waiting.
const checkEvery = 500 * time.Millisecond

// Guard is a circuit breaker for the calls to one resource. While an abandoned call has not returned it begins no other, which bounds the
// blocked goroutines and keeps a retry from overtaking that call. The zero value is ready, and safe for concurrent use.
type Guard struct{ abandoned atomic.Int32 }

// Stalled reports whether an abandoned call has not returned yet.
func (g *Guard) Stalled() bool { return g.abandoned.Load() > 0 }

// Limit reports whether to abandon a call that has run for some time.
type Limit func(waited time.Duration) bool

// After is the [Limit] of a plain timeout.
func After(timeout time.Duration) Limit {
	return func(waited time.Duration) bool { return waited >= timeout }
}

// Call returns the result of f, or [ErrStalled] once limit is reached or another call was abandoned. f may then still run, so it must
// share no memory with its caller. If it succeeds later, release gets its result; release may be nil.
func Call[T any](g *Guard, limit Limit, f func() (T, error), release func(T)) (none T, _ error) {
	if g.Stalled() {
		return none, ErrStalled
	}
	var result T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		result, err = f()
	}()
	if g.Wait(limit, done) {
		return result, err
	}
	g.abandoned.Add(1)
	go func() {
		defer g.abandoned.Add(-1)
		if <-done; err == nil && release != nil {
			release(result)
		}
	}()
	return none, ErrStalled
}

// Do is [Call] without a result.
func (g *Guard) Do(limit Limit, f func() error) error {
	_, err := Call(g, limit, func() (struct{}, error) { return struct{}{}, f() }, nil)
	return err
}

// Wait reports whether done is closed before limit is reached or g stalls. It counts ticks, so a pause of the whole process abandons nothing.
func (g *Guard) Wait(limit Limit, done <-chan struct{}) bool {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for waited := checkEvery; !g.Stalled(); waited += checkEvery {
		select {
		case <-done:
			return true
		case <-tick.C:
			if limit(waited) {
				return false
			}
		}
	}
	return false
}
