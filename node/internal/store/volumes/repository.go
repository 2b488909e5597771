package volumes

import (
	"context"
	"errors"
	"io"
	"iter"
	"sync"
	"sync/atomic"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
)

// Repository is the [Files] of a repository on whichever volume has it now. It is safe for concurrent use.
type Repository struct {
	set   *Set
	owner chunkstore.Owner
	gate  gate
	full  atomic.Bool // a write has found its volume full

	opening sync.Mutex // held while it is opened
	at      atomic.Pointer[place]

	// copying is held while a file goes to another volume or leaves it, so that an erased file does not reappear there.
	copying sync.Mutex
}

var (
	_ Files    = (*Repository)(nil)
	_ Receiver = (*Repository)(nil)
)

func (r *Repository) entry() (entry, bool) {
	return r.set.state.Load().entry(r.owner.Repository, r.owner.Held)
}

// isOn reports whether v is the repository's volume now.
func (r *Repository) isOn(v *volume) bool {
	e, _ := r.entry()
	now, _ := r.set.volume(e.Volume)
	return now == v
}

func (r *Repository) reopen(create bool) (place, error) {
	r.opening.Lock()
	defer r.opening.Unlock()
	p, err := r.set.locate(r, create)
	if err == nil {
		r.at.Store(&p)
	}
	return p, err
}

func (r *Repository) current() (place, error) {
	if p := r.at.Load(); p != nil && r.isOn(p.volume) {
		return *p, nil
	}
	return r.reopen(false)
}

// read runs op on the current files. See [volume.do] for confirm.
func (r *Repository) read(confirm bool, op func(Files) error) error {
	for {
		p, err := r.current()
		if err != nil {
			return err
		}
		r.gate.addReader(p.Name, 1)
		if r.isOn(p.volume) { // else a move ended just now, and may not have seen this reader
			defer r.gate.addReader(p.Name, -1)
			return p.do(confirm, func() error { return op(p.files) })
		}
		r.gate.addReader(p.Name, -1)
	}
}

// writing is a write in progress. The repository is not moved before it ends.
type writing struct {
	place
	repository *Repository
	end        func()
}

func (r *Repository) beginWrite() (writing, error) {
	r.gate.beginWrite()
	w := writing{repository: r, end: sync.OnceFunc(r.gate.endWrite)}
	err := r.set.settle()
	if err == nil {
		w.place, err = r.current()
	}
	if err != nil {
		w.end()
	}
	return w, err
}

// note remembers a full volume, from which the repository is moved if another has room.
func (w writing) note(err error) error {
	if errors.Is(err, chunkstore.ErrFull) {
		w.repository.full.Store(true)
	}
	return err
}

func (r *Repository) write(op func(Files) error) error {
	w, err := r.beginWrite()
	if err != nil {
		return err
	}
	defer w.end()
	return w.note(w.do(true, func() error { return op(w.files) }))
}

// keepFree refuses a new file that would take the registry's room: its state may lie on the same disk. A file for a bucket waits in the
// data directory.
func (s *Set) keepFree(p place) error {
	if p.isBucket() {
		return KeepFree(s.cfg.DataDir, s.cfg.ReserveBytes/2)
	}
	dir, keep := p.files.Dir(), s.cfg.ReserveBytes/2
	if p.isData() {
		return KeepFree(dir, keep)
	}
	return p.read(func() error { return KeepFree(dir, keep) })
}

// Dir implements [Files].
func (r *Repository) Dir() string {
	e, _ := r.entry()
	v, err := r.set.volume(e.Volume)
	if err != nil {
		return ""
	}
	return v.location(r.owner)
}

// Put implements [Files].
func (r *Repository) Put(ctx context.Context, name chunkstore.Name, from io.Reader) (sizeBytes int64, err error) {
	err = r.write(func(f Files) (err error) {
		sizeBytes, err = f.Put(ctx, name, from)
		return err
	})
	return sizeBytes, err
}

// Stage implements [Files].
func (r *Repository) Stage(kind chunkstore.Kind) (chunkstore.Staged, error) {
	w, err := r.beginWrite()
	if err != nil {
		return nil, err
	}
	s := staged{w: w}
	err = w.do(false, func() (err error) {
		if err = r.set.keepFree(w.place); err == nil {
			s.Staged, err = w.files.Stage(kind)
		}
		return err
	})
	if err != nil {
		w.end()
		return nil, w.note(err)
	}
	return s, nil
}

type staged struct {
	chunkstore.Staged
	w writing
}

func (s staged) Write(b []byte) (int, error) {
	n, err := s.Staged.Write(b)
	return n, s.w.note(err)
}

func (s staged) Commit() (e chunkstore.Entry, err error) {
	defer s.Abort()
	err = s.w.do(true, func() (err error) {
		e, err = s.Staged.Commit()
		return err
	})
	return e, s.w.note(err)
}

func (s staged) Abort() {
	s.Staged.Abort()
	s.w.end()
}

// Receive implements [Receiver]. A repair may use the reserve.
func (r *Repository) Receive(name chunkstore.Name, sizeBytes int64, replace bool) (Incoming, error) {
	w, err := r.beginWrite()
	if err != nil {
		return nil, err
	}
	in := incoming{w: w}
	err = w.do(false, func() (err error) {
		if !replace {
			err = r.set.keepFree(w.place)
		}
		if err == nil {
			in.Incoming, err = Receive(w.files, name, sizeBytes, replace)
		}
		return err
	})
	if err != nil {
		w.end()
		return nil, w.note(err)
	}
	return in, nil
}

type incoming struct {
	Incoming
	w writing
}

func (in incoming) Write(b []byte) (int, error) {
	n, err := in.Incoming.Write(b)
	return n, in.w.note(err)
}

func (in incoming) Commit(ctx context.Context) error {
	err := in.w.do(true, func() error { return in.Incoming.Commit(ctx) })
	if err == nil || errors.Is(err, digest.ErrMismatch) { // wrong bytes are discarded, and need no Close either
		in.w.end()
	}
	return in.w.note(err)
}

func (in incoming) Close() error {
	defer in.w.end()
	return in.Incoming.Close()
}

func (in incoming) Discard() error {
	defer in.w.end()
	return in.Incoming.Discard()
}

// Open implements [Files].
func (r *Repository) Open(ctx context.Context, name chunkstore.Name) (content io.ReadCloser, err error) {
	err = r.read(false, func(f Files) (err error) {
		content, err = f.Open(ctx, name)
		return err
	})
	return content, err
}

// ReadRange implements [Files].
func (r *Repository) ReadRange(ctx context.Context, name chunkstore.Name, off int64, buf []byte) error {
	return r.read(false, func(f Files) error { return f.ReadRange(ctx, name, off, buf) })
}

// OpenRanges implements [Files].
func (r *Repository) OpenRanges(ctx context.Context, name chunkstore.Name) (chunkstore.RangeReader, error) {
	open := ranges{repository: r, name: name}
	err := r.read(false, func(f Files) (err error) {
		open.RangeReader, err = f.OpenRanges(ctx, name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return open, nil
}

type ranges struct {
	chunkstore.RangeReader
	repository *Repository
	name       chunkstore.Name
}

// ReadRange repeats a failed read through the repository: the file may have moved, or its volume be gone.
func (r ranges) ReadRange(ctx context.Context, off int64, buf []byte) error {
	err := r.RangeReader.ReadRange(ctx, off, buf)
	if err == nil || errors.Is(err, ErrUnreachable) {
		return err
	}
	return r.repository.ReadRange(ctx, r.name, off, buf)
}

// List implements [Files].
func (r *Repository) List(ctx context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	return func(yield func(chunkstore.Entry, error) bool) {
		stopped := false
		err := r.read(true, func(f Files) error {
			for e, err := range f.List(ctx, kind) {
				if err != nil {
					return err
				}
				if stopped = !yield(e, nil); stopped {
					break
				}
			}
			return nil
		})
		if err != nil && !stopped {
			yield(chunkstore.Entry{}, err)
		}
	}
}

// Stat implements [Files].
func (r *Repository) Stat(name chunkstore.Name) (sizeBytes int64, err error) {
	err = r.read(false, func(f Files) (err error) {
		sizeBytes, err = f.Stat(name)
		return err
	})
	return sizeBytes, err
}

// Verify implements [Files].
func (r *Repository) Verify(ctx context.Context, name chunkstore.Name) error {
	return r.read(false, func(f Files) error { return f.Verify(ctx, name) })
}

// Remove implements [Files].
func (r *Repository) Remove(ctx context.Context, name chunkstore.Name) error {
	return r.write(func(f Files) error { return f.Remove(ctx, name) })
}

// Erase implements [Files]. It also erases what an unfinished move has of the file on another volume.
func (r *Repository) Erase(ctx context.Context, name chunkstore.Name) error {
	return r.deleteEverywhere(func(f Files) error { return f.Erase(ctx, name) })
}

// deleteEverywhere runs a deletion on each volume that has a part of the repository. A lock on one does not hold up the others.
func (r *Repository) deleteEverywhere(deletion func(Files) error) error {
	return r.write(func(f Files) error {
		var locks Locks
		r.copying.Lock()
		defer r.copying.Unlock()
		e, _ := r.entry()
		for _, other := range e.Others {
			v, err := r.set.volume(other)
			if err != nil {
				return err
			}
			p, err := v.open(r.owner, false)
			if err == nil {
				err = locks.Add(v.do(true, func() error { return deletion(p.files) }))
			}
			if err != nil && !errors.Is(err, chunkstore.ErrNotRepository) {
				return err
			}
		}
		return locks.Result(deletion(f))
	})
}

// Quarantine implements [Files].
func (r *Repository) Quarantine(name chunkstore.Name) error {
	return r.write(func(f Files) error { return f.Quarantine(name) })
}

// Damaged implements [Files].
func (r *Repository) Damaged() (all []chunkstore.Entry, err error) {
	err = r.read(true, func(f Files) (err error) {
		all, err = f.Damaged()
		return err
	})
	return all, err
}

// DropDamaged implements [Files].
func (r *Repository) DropDamaged(name chunkstore.Name) error {
	return r.write(func(f Files) error { return f.DropDamaged(name) })
}
