package replication

import (
	"context"
	"sync"
	"time"
)

// Limiter is a token bucket of bytes that several transfers share. The nil Limiter and the zero Limiter let everything
// through. It is safe for concurrent use.
type Limiter struct {
	mu   sync.Mutex // guards all below, held for arithmetic only
	rate int64      // bytes per second, 0 or less for no limit
	debt float64    // bytes taken beyond what has flowed in; negative is credit, at most burst
	at   time.Time  // when debt was true

	first      urgency // of the most urgent transfer that had to wait
	firstUntil time.Time
}

const (
	// nextMessage is how long a transfer keeps its precedence between two messages.
	nextMessage = 200 * time.Millisecond
	// longestYield bounds how long a message waits for more urgent transfers, so that its stream stays alive.
	longestYield = 20 * time.Second
)

// burst is how much may pass at once after silence: a quarter of a second, and never less than one message.
func burst(rate int64) float64 { return max(float64(rate)/4, maxData) }

// NewLimiter returns a Limiter of bytesPerSecond, 0 for none.
func NewLimiter(bytesPerSecond int64) *Limiter {
	return &Limiter{rate: bytesPerSecond, at: time.Now()}
}

// SetRate changes the limit for what is taken from now on, 0 for none.
func (l *Limiter) SetRate(bytesPerSecond int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rate = bytesPerSecond
}

// Wait takes n bytes and returns once they may flow, or with an error matching ctx.Err().
func (l *Limiter) Wait(ctx context.Context, n int) error {
	if l == nil {
		return ctx.Err()
	}
	l.mu.Lock()
	now := time.Now()
	u, ranked := ctx.Value(urgencyKey{}).(urgency)
	for end := now.Add(longestYield); ranked && l.first.outranks(u) && now.Before(l.firstUntil) && now.Before(end) && ctx.Err() == nil; now = time.Now() {
		l.mu.Unlock()
		pause(ctx, nextMessage/4)
		l.mu.Lock()
	}
	if l.rate <= 0 {
		l.mu.Unlock()
		return ctx.Err()
	}
	l.debt = max(l.debt-now.Sub(l.at).Seconds()*float64(l.rate), -burst(l.rate)) + float64(n)
	l.at = now
	wait := time.Duration(l.debt / float64(l.rate) * float64(time.Second))
	if ranked && wait > 0 && (now.After(l.firstUntil) || !l.first.outranks(u)) {
		l.first, l.firstUntil = u, now.Add(wait+nextMessage)
	}
	l.mu.Unlock()
	if wait > 0 {
		pause(ctx, wait)
	}
	return ctx.Err()
}
