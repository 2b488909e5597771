package volumes

import (
	"context"
	"sync"
)

// gate lets a move switch a repository's volume between two writes, and delete the old files after the last read of them.
//
// A waiting move does not hold up new writes: a backup opens further files before it can finish the first.
type gate struct {
	mu      sync.Mutex // guards the rest
	changed sync.Cond
	writers int
	wanted  bool // a move waits for the writers to finish
	closed  bool // a move is switching
	readers map[string]int
}

func (g *gate) init() { g.changed.L, g.readers = &g.mu, map[string]int{} }

func (g *gate) beginWrite() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.closed {
		g.changed.Wait()
	}
	g.writers++
}

func (g *gate) endWrite() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.writers--; g.writers == 0 && g.wanted {
		g.closed = true
		g.changed.Broadcast()
	}
}

// addReader counts reads on a volume up or down.
func (g *gate) addReader(volume string, n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.readers[volume] += n; g.readers[volume] == 0 {
		g.changed.Broadcast()
	}
}

// wait returns when done reports true or ctx ends. g.mu is held.
func (g *gate) wait(ctx context.Context, done func() bool) error {
	defer context.AfterFunc(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.changed.Broadcast()
	})()
	for !done() {
		if err := ctx.Err(); err != nil {
			return err
		}
		g.changed.Wait()
	}
	return nil
}

// close waits for a moment without writers, and keeps new ones waiting until reopen.
func (g *gate) close(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wanted, g.closed = true, g.writers == 0
	err := g.wait(ctx, func() bool { return g.closed })
	g.wanted = false
	return err
}

func (g *gate) reopen() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = false
	g.changed.Broadcast()
}

func (g *gate) awaitReaders(ctx context.Context, volume string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.wait(ctx, func() bool { return g.readers[volume] == 0 })
}
