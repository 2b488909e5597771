package job

import (
	"context"
	"sync"
	"time"
)

// Precedence lets work that people wait for go before work that can wait.
type Precedence struct {
	mu    sync.Mutex    // guards the rest, held for an instant
	under int           // so much of it is under way
	over  chan struct{} // closed when none is any more
	last  time.Time     // when some last ended
	moved int           // bytes since then

	fastSince, fastUntil time.Time // the latest period of fast transfers
	turnEnds             time.Time
}

// Begin notes that such work is under way until the function that it returns is called, once.
func (p *Precedence) Begin() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.under++; p.under == 1 {
		p.over = make(chan struct{})
	}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.last = time.Now()
		if p.under--; p.under == 0 {
			close(p.over)
		}
	}
}

// A transfer counts as work for a few seconds after each so many bytes. So a fast one does all the time, and one over a slow link seldom.
const (
	movedAtOnce = 16 << 20
	linger      = 5 * time.Second // also bridges the steps of a delivery
)

// Nobody waits for a transfer that goes on and on, such as a first copy. It counts as work only at its beginning, and again after a pause.
const (
	longTransfer  = 10 * time.Minute
	transferPause = 5 * time.Minute
)

// Moved notes bytes of an upload or of an off-site copy.
func (p *Precedence) Moved(sizeBytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.moved += sizeBytes; p.moved < movedAtOnce {
		return
	}

	now := time.Now()
	if now.Sub(p.fastUntil) > transferPause {
		p.fastSince = now
	}
	p.moved, p.fastUntil = 0, now
	if now.Sub(p.fastSince) < longTransfer {
		p.last = now
	}
}

// Busy reports whether such work or a fast transfer is under way, or was a moment ago.
func (p *Precedence) Busy() bool { return p.busyWithin(linger) }

func (p *Precedence) busyWithin(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.under > 0 || time.Since(p.last) < d
}

// yield is how long what can wait lets the rest go first each time: whoever never ends a restore slows it down, and does not stop it.
const yield = 10 * time.Second

// Wait returns when no such work is under way, or after a while, or with an error matching ctx.Err().
func (p *Precedence) Wait(ctx context.Context) error {
	p.mu.Lock()
	under, over := p.under, p.over
	p.mu.Unlock()
	if under == 0 {
		return ctx.Err()
	}
	t := time.NewTimer(yield)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-over:
	case <-t.C:
	}
	return ctx.Err()
}

// Arrived notes bytes of such work that does not go first while none arrive: it may be waiting for a file that the other work has begun.
func (p *Precedence) Arrived(int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = time.Now()
}

// turn is how long all who wait in [Precedence.WaitQuiet] go on once one of them has waited in vain.
const turn = yield / 2

// WaitQuiet is [Precedence.Wait] for a transfer that asks before each piece, beside work that comes as a series of short requests. It also
// waits out pauses that are shorter than gap. Requests that never end leave the transfer a third of the time.
func (p *Precedence) WaitQuiet(ctx context.Context, gap time.Duration) error {
	deadline := time.Now().Add(yield)
	for ctx.Err() == nil && p.busyWithin(gap) && !p.hasTurn(deadline) {
		Sleep(ctx, gap/10)
	}
	return ctx.Err()
}

// hasTurn begins a turn if a waiter's deadline has passed.
func (p *Precedence) hasTurn(deadline time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if !now.Before(deadline) {
		p.turnEnds = now.Add(turn)
	}
	return now.Before(p.turnEnds)
}
