package volumes

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/stall"
)

// Callers hold locks and run jobs that all volumes share, so every call to a volume is abandoned once the volume hangs. An abandoned write
// may still take effect, as one may before a crash; no other write begins until it has returned.

func guardRead[T any](v *volume, f func() (T, error), release func(T)) (T, error) {
	result, err := stall.Call(&v.reads, v.overdue, f, release)
	return result, v.readError(err)
}

func guardWrite[T any](v *volume, f func() (T, error), release func(T)) (T, error) {
	result, err := stall.Call(&v.writes, v.overdue, f, release)
	return result, v.writeError(err)
}

func (v *volume) read(f func() error) error { return v.readError(v.reads.Do(v.overdue, f)) }

func (v *volume) write(f func() error) error { return v.writeError(v.writes.Do(v.overdue, f)) }

// guardedBackend is a [Backend] whose calls end when its volume hangs.
type guardedBackend struct {
	inner Backend
	v     *volume
}

func (b guardedBackend) ReadMark(ctx context.Context) ([]byte, error) {
	return stall.Call(&b.v.reads, stall.After(probeTimeout), func() ([]byte, error) { return b.inner.ReadMark(ctx) }, nil)
}

func (b guardedBackend) WriteMark(ctx context.Context, mark []byte) error {
	return b.v.writes.Do(stall.After(probeTimeout), func() error { return b.inner.WriteMark(ctx, mark) })
}

func (b guardedBackend) TryWrite(ctx context.Context) error {
	return b.v.writes.Do(stall.After(probeTimeout), func() error { return b.inner.TryWrite(ctx) })
}

func (b guardedBackend) Open(ctx context.Context, o chunkstore.Owner, create bool) (files Files, err error) {
	open := func() (Files, error) { return b.inner.Open(ctx, o, create) }
	switch d, isDirectory := b.inner.(directory); {
	case create:
		files, err = guardWrite(b.v, open, nil)
	case isDirectory: // opening it also removes leftovers and renews its marks, which reads must not depend on
		files, err = stall.Call(&b.v.writes, b.v.overdue, open, nil)
		if errors.Is(err, stall.ErrStalled) || err != nil && b.v.writeFault() != nil {
			files, err = guardRead(b.v, func() (Files, error) { return d.openUnchanged(o) }, nil)
		}
	default:
		files, err = guardRead(b.v, open, nil)
	}
	if err != nil {
		return nil, err
	}
	return guardedFiles{files, b.v}, nil
}

func (b guardedBackend) Remove(ctx context.Context, o chunkstore.Owner) error {
	return b.v.write(func() error { return b.inner.Remove(ctx, o) })
}

func (b guardedBackend) List(ctx context.Context) ([]Found, error) {
	return guardRead(b.v, func() ([]Found, error) { return b.inner.List(ctx) }, nil)
}

// Space counts as a probe: the mark may come from a cache while this hangs.
func (b guardedBackend) Space(dir string) (Space, error) {
	now, err := stall.Call(&b.v.reads, stall.After(probeTimeout), func() (Space, error) { return b.inner.Space(dir) }, nil)
	return now, b.v.readError(err)
}

func (b guardedBackend) Recount(ctx context.Context) error {
	return b.v.read(func() error { return b.inner.Recount(ctx) })
}

func (b guardedBackend) LockDays(ctx context.Context) (uint32, error) {
	return guardRead(b.v, func() (uint32, error) { return b.inner.LockDays(ctx) }, nil)
}

// guardedFiles is the [Files] of a [guardedBackend].
type guardedFiles struct {
	inner Files
	v     *volume
}

func (f guardedFiles) Dir() string { return f.inner.Dir() }

func (f guardedFiles) Put(ctx context.Context, name chunkstore.Name, from io.Reader) (int64, error) {
	source := &detachable{from: from}
	defer source.detach()
	return guardWrite(f.v, func() (int64, error) { return f.inner.Put(ctx, name, source) }, nil)
}

func (f guardedFiles) Stage(kind chunkstore.Kind) (chunkstore.Staged, error) {
	s, err := guardWrite(f.v, func() (chunkstore.Staged, error) { return f.inner.Stage(kind) }, chunkstore.Staged.Abort)
	if err != nil {
		return nil, err
	}
	return guardedStage{f.v.writeHandle(), s}, nil
}

func (f guardedFiles) Receive(name chunkstore.Name, sizeBytes int64, replace bool) (Incoming, error) {
	in, err := guardWrite(f.v, func() (Incoming, error) { return Receive(f.inner, name, sizeBytes, replace) }, closeUnused)
	if err != nil {
		return nil, err
	}
	return &guardedIncoming{f.v.writeHandle(), in, in.Offset()}, nil
}

func (f guardedFiles) Open(ctx context.Context, name chunkstore.Name) (io.ReadCloser, error) {
	r, err := guardRead(f.v, func() (io.ReadCloser, error) { return f.inner.Open(ctx, name) }, closeUnused)
	if err != nil {
		return nil, err
	}
	return guardedReader{f.v.readHandle(), r}, nil
}

func (f guardedFiles) OpenRanges(ctx context.Context, name chunkstore.Name) (chunkstore.RangeReader, error) {
	r, err := guardRead(f.v, func() (chunkstore.RangeReader, error) { return f.inner.OpenRanges(ctx, name) }, closeUnused)
	if err != nil {
		return nil, err
	}
	return guardedRanges{f.v.readHandle(), r}, nil
}

func closeUnused[T io.Closer](file T) { _ = file.Close() }

func (f guardedFiles) ReadRange(ctx context.Context, name chunkstore.Name, off int64, buf []byte) error {
	return f.v.readHandle().fill(buf, func(own []byte) error { return f.inner.ReadRange(ctx, name, off, own) })
}

func (f guardedFiles) List(ctx context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	return func(yield func(chunkstore.Entry, error) bool) {
		all, err := guardRead(f.v, func() (all []chunkstore.Entry, _ error) {
			for e, err := range f.inner.List(ctx, kind) {
				if err != nil {
					return all, err
				}
				all = append(all, e)
			}
			return all, nil
		}, nil)
		for _, e := range all {
			if !yield(e, nil) {
				return
			}
		}
		if err != nil {
			yield(chunkstore.Entry{}, err)
		}
	}
}

func (f guardedFiles) Stat(name chunkstore.Name) (int64, error) {
	return guardRead(f.v, func() (int64, error) { return f.inner.Stat(name) }, nil)
}

func (f guardedFiles) Verify(ctx context.Context, name chunkstore.Name) error {
	return f.v.read(func() error { return f.inner.Verify(ctx, name) })
}

func (f guardedFiles) Damaged() ([]chunkstore.Entry, error) {
	return guardRead(f.v, f.inner.Damaged, nil)
}

func (f guardedFiles) Remove(ctx context.Context, name chunkstore.Name) error {
	return f.v.write(func() error { return f.inner.Remove(ctx, name) })
}

func (f guardedFiles) Erase(ctx context.Context, name chunkstore.Name) error {
	return f.v.write(func() error { return f.inner.Erase(ctx, name) })
}

func (f guardedFiles) Quarantine(name chunkstore.Name) error {
	return f.v.write(func() error { return f.inner.Quarantine(name) })
}

func (f guardedFiles) DropDamaged(name chunkstore.Name) error {
	return f.v.write(func() error { return f.inner.DropDamaged(name) })
}

func (f guardedFiles) Sweep(ctx context.Context, needed func(chunkstore.Name) bool, before time.Time) error {
	return f.v.write(func() error { return Sweep(ctx, f.inner, needed, before) })
}
