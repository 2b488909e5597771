package render

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

const (
	idleTimeout    = time.Minute      // an unused worker ends, and its memory is free
	startTimeout   = time.Minute      // the executable may have to be read from a busy disk
	maxFileTime    = 30 * time.Minute // all steps of one file together
	maxAnswerBytes = 32 << 20         // all messages about one file
)

var errClosed = errors.New("renderer is closed")

// worker runs one request at a time in a process that it starts when needed.
type worker struct {
	cfg    Config
	closed context.Context
	stop   context.CancelFunc

	background bool // its process has the lowest priority

	turn chan struct{} // holding its one slot guards the fields below
	proc *process
	idle *time.Timer
}

func newWorker(c Config) *worker {
	w := &worker{cfg: c, turn: make(chan struct{}, 1)}
	w.closed, w.stop = context.WithCancel(context.Background())
	return w
}

// newBackgroundWorker allows for a machine that leaves it little time.
func newBackgroundWorker(c Config) *worker {
	c.Timeout *= 10
	w := newWorker(c)
	w.background = true
	return w
}

func (w *worker) close() {
	w.stop()
	w.turn <- struct{}{}
	w.discard()
	<-w.turn
}

func (w *worker) discard() {
	if w.idle != nil {
		w.idle.Stop()
	}
	if w.proc != nil {
		w.proc.end()
	}
	w.proc, w.idle = nil, nil
}

func (w *worker) discardIfIdle() {
	select {
	case w.turn <- struct{}{}:
		w.discard()
		<-w.turn
	default:
	}
}

func (w *worker) do(ctx context.Context, req request, content io.ReaderAt) (result, error) {
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return result{}, ctx.Err()
	}
	if w.closed.Err() != nil {
		return result{}, errClosed
	}
	if w.idle != nil {
		w.idle.Stop()
	}
	if w.proc != nil && w.proc.hasExited() { // not this file's fault
		w.discard()
	}
	limited, cancel := context.WithTimeoutCause(ctx, maxFileTime, fmt.Errorf("%w: not finished after %s", ErrLimit, maxFileTime))
	defer cancel()
	defer context.AfterFunc(w.closed, cancel)()
	res, err := w.run(limited, req, content)
	switch {
	case err == nil && res.MemoryBytes > w.cfg.MemoryBytes/2: // the next file should have room
		w.discard()
		return res, res.err()
	case err == nil:
		w.idle = time.AfterFunc(idleTimeout, w.discardIfIdle)
		return res, res.err()
	case ctx.Err() != nil:
		err = ctx.Err()
	case w.closed.Err() != nil:
		err = errClosed
	}
	w.discard()
	return result{}, err
}

// run returns an error if the process cannot be used again.
func (w *worker) run(ctx context.Context, req request, content io.ReaderAt) (_ result, err error) {
	if w.proc == nil {
		if w.proc, err = startProcess(ctx, w.cfg, w.background); err != nil {
			return result{}, fmt.Errorf("start render worker: %w", err)
		}
	}
	p := w.proc
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(w.cfg.Timeout, func() { cancel(fmt.Errorf("%w: it takes longer than %s", ErrLimit, w.cfg.Timeout)) })
	defer timer.Stop()
	defer cancel(nil)
	keep := context.AfterFunc(ctx, p.kill)
	res, err := p.exchange(req, content, timer)
	if !keep() {
		return result{}, context.Cause(ctx)
	}
	return res, err
}
