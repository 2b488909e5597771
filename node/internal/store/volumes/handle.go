package volumes

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/stall"
)

// handle guards the calls on one open file. After one has stalled the file's position is unknown, so it can only be closed.
type handle struct {
	guard     *stall.Guard
	limit     stall.Limit
	translate func(error) error
	stalled   atomic.Bool
	inUse     sync.RWMutex // shared by calls, abandoned ones too; closing takes it alone
}

func (v *volume) readHandle() *handle {
	return &handle{guard: &v.reads, limit: v.overdue, translate: v.readError}
}

func (v *volume) writeHandle() *handle {
	return &handle{guard: &v.writes, limit: v.overdue, translate: v.writeError}
}

func onHandle[T any](h *handle, f func() (T, error)) (result T, err error) {
	if err = stall.ErrStalled; !h.stalled.Load() {
		result, err = stall.Call(h.guard, h.limit, func() (T, error) {
			h.inUse.RLock()
			defer h.inUse.RUnlock()
			return f()
		}, nil)
	}
	if errors.Is(err, stall.ErrStalled) {
		h.stalled.Store(true)
	}
	return result, h.translate(err)
}

// close runs f even on a hung volume, then without waiting for it: the file and its lock must be released in the end.
func (h *handle) close(f func() error) error {
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.inUse.Lock()
		defer h.inUse.Unlock()
		err = f()
	}()
	if !h.guard.Wait(h.limit, done) {
		h.stalled.Store(true)
		return h.translate(stall.ErrStalled)
	}
	return h.translate(err)
}

// buffers stand in for those of callers, which an abandoned call must not touch.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

func (h *handle) buffer(size int) (own []byte, release func()) {
	b := buffers.Get().(*[]byte)
	*b = slices.Grow((*b)[:0], size)
	return (*b)[:size], func() {
		if !h.stalled.Load() {
			buffers.Put(b)
		}
	}
}

func (h *handle) read(b []byte, read func([]byte) (int, error)) (int, error) {
	own, release := h.buffer(len(b))
	defer release()
	n, err := onHandle(h, func() (int, error) { return read(own) })
	return copy(b, own[:n]), err
}

// fill is read for a call that fills all of b or fails.
func (h *handle) fill(b []byte, fill func([]byte) error) error {
	_, err := h.read(b, func(own []byte) (int, error) {
		if err := fill(own); err != nil {
			return 0, err
		}
		return len(own), nil
	})
	return err
}

func (h *handle) write(b []byte, to io.Writer) (int, error) {
	own, release := h.buffer(len(b))
	defer release()
	copy(own, b)
	return onHandle(h, func() (int, error) { return to.Write(own) })
}

type guardedReader struct {
	*handle
	inner io.ReadCloser
}

func (r guardedReader) Read(b []byte) (int, error) { return r.read(b, r.inner.Read) }

func (r guardedReader) Close() error { return r.close(r.inner.Close) }

type guardedRanges struct {
	*handle
	inner chunkstore.RangeReader
}

func (r guardedRanges) ReadRange(ctx context.Context, off int64, buf []byte) error {
	if r.stalled.Load() && !r.guard.Stalled() {
		return fs.ErrClosed // the volume is back, and [ranges.ReadRange] opens the file anew
	}
	return r.fill(buf, func(own []byte) error { return r.inner.ReadRange(ctx, off, own) })
}

func (r guardedRanges) Close() error { return r.close(r.inner.Close) }

type guardedStage struct {
	*handle
	inner chunkstore.Staged
}

func (s guardedStage) Write(b []byte) (int, error) { return s.write(b, s.inner) }

func (s guardedStage) Sum() digest.Digest {
	if s.stalled.Load() {
		return digest.Digest{}
	}
	return s.inner.Sum()
}

func (s guardedStage) SizeBytes() int64 {
	if s.stalled.Load() {
		return 0
	}
	return s.inner.SizeBytes()
}

func (s guardedStage) Commit() (chunkstore.Entry, error) { return onHandle(s.handle, s.inner.Commit) }

func (s guardedStage) Abort() { _ = s.close(func() error { s.inner.Abort(); return nil }) }

type guardedIncoming struct {
	*handle
	inner  Incoming
	offset int64
}

func (in *guardedIncoming) Offset() int64 { return in.offset }

func (in *guardedIncoming) Write(b []byte) (int, error) {
	n, err := in.write(b, in.inner)
	in.offset += int64(n)
	return n, err
}

func (in *guardedIncoming) Commit(ctx context.Context) error {
	_, err := onHandle(in.handle, func() (struct{}, error) { return struct{}{}, in.inner.Commit(ctx) })
	return err
}

func (in *guardedIncoming) Close() error { return in.close(in.inner.Close) }

func (in *guardedIncoming) Discard() error { return in.close(in.inner.Discard) }

// detachable is a caller's reader, which an abandoned call must stop using.
type detachable struct {
	mu   sync.Mutex // guards from, held during a read
	from io.Reader
}

func (d *detachable) Read(b []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.from == nil {
		return 0, fs.ErrClosed
	}
	return d.from.Read(b)
}

func (d *detachable) detach() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.from = nil
}
