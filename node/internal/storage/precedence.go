package storage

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
		if p.under--; p.under == 0 {
			close(p.over)
		}
	}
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
