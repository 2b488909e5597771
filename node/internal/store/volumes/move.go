package volumes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
)

// switchWait is how long a move waits for a pause in the writes before it copies what they have added, and waits again.
const switchWait = 10 * time.Second

var errBusy = errors.New("it is being written without a pause; the move goes on later")

// mover copies one repository to another volume. The source stays in use and untouched until the state names the target, so a crash at
// any point leaves one whole repository and one part that the state lists for removal.
type mover struct {
	repository *Repository
	from, to   place
	// verified are the files that this process has read back from the target. Others there are from before a crash.
	verified map[chunkstore.Name]bool
	// damaged asks for the repair of a file of the source.
	damaged func(repository, name string, err error)
}

func (m *mover) run(ctx context.Context) error {
	if err := m.copyAll(ctx, false); err != nil {
		return err
	}
	r := m.repository
	wait, cancel := context.WithTimeout(ctx, switchWait)
	defer cancel()
	if err := r.gate.close(wait); err != nil {
		return errors.Join(errBusy, ctx.Err())
	}
	defer r.gate.reopen()
	if err := errors.Join(m.copyAll(ctx, true), m.checkQuarantine()); err != nil {
		return err
	}
	return r.set.changeEntry(r, func(e entry) (entry, error) {
		if e.Volume != m.from.Name || e.Target != m.to.Name || !slices.Contains(e.Others, m.to.Name) {
			return e, errors.New("its volumes have changed meanwhile")
		}
		e = e.on(m.to.Name)
		e.Others = append(e.Others, m.from.Name)
		return e, nil
	})
}

// checkQuarantine fails while a damaged file that was put aside has no sound copy: it may be the last there is.
func (m *mover) checkQuarantine() error {
	return m.from.do(true, func() error {
		aside, err := m.from.files.Damaged()
		for _, e := range aside {
			if _, err := m.from.files.Stat(e.Name); err != nil {
				return fmt.Errorf("%s is damaged and not repaired yet: %w", e.Name, err)
			}
		}
		return err
	})
}

// copyAll makes the target equal to the source. The config comes last and only in the final pass, so that a part is never taken for a
// repository.
func (m *mover) copyAll(ctx context.Context, final bool) error {
	kinds := []chunkstore.Kind{chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot, chunkstore.Key}
	if final {
		kinds = append(kinds, chunkstore.Config)
	}
	var unreadable error
	for _, kind := range kinds {
		if kind == chunkstore.Config && unreadable != nil {
			break
		}
		want, err := m.from.sizes(ctx, kind)
		if err != nil {
			return err
		}
		have, err := m.to.sizes(ctx, kind)
		if err != nil {
			return err
		}
		for name := range have {
			if _, ok := want[name]; !ok {
				if err := m.to.do(true, func() error { return IgnoreLock(m.to.files.Erase(ctx, name)) }); err != nil {
					return err
				}
			}
		}
		for name, size := range want {
			had, there := have[name]
			if there && had == size && m.verified[name] {
				continue
			}
			switch err := m.copyFile(ctx, name, size, there); {
			case err == nil:
				m.verified[name] = true
			case errors.Is(err, fs.ErrNotExist) && !final: // removed since the listing
			case errors.Is(err, digest.ErrMismatch), errors.Is(err, syscall.EIO):
				m.damaged(m.repository.owner.Repository, name.String(), err)
				unreadable = fmt.Errorf("%s is damaged and not repaired yet: %w", name, err)
			default:
				return err
			}
		}
	}
	return unreadable
}

func (m *mover) copyFile(ctx context.Context, name chunkstore.Name, sizeBytes int64, there bool) error {
	m.repository.copying.Lock()
	defer m.repository.copying.Unlock()
	if e, _ := m.repository.entry(); e.Target != m.to.Name {
		return errors.New("the move was called off")
	}
	if there && m.to.do(false, func() error { return m.to.files.Verify(ctx, name) }) == nil {
		return nil
	}
	var content io.ReadCloser
	err := m.from.do(false, func() (err error) {
		content, err = m.from.files.Open(ctx, name)
		return err
	})
	if err != nil {
		return err
	}
	defer content.Close()
	return m.to.do(true, func() error {
		if err := m.repository.set.keepFree(m.to); err != nil {
			return err
		}
		in, err := Receive(m.to.files, name, sizeBytes, true)
		if err != nil {
			return err
		}
		defer in.Discard()
		if _, err := io.CopyN(io.Discard, content, in.Offset()); err != nil { // what a crash has left
			return err
		}
		if _, err := io.CopyBuffer(in, content, make([]byte, 1<<20)); err != nil {
			return err
		}
		return in.Commit(ctx)
	})
}

// sizes lists the files of a kind.
func (p place) sizes(ctx context.Context, kind chunkstore.Kind) (map[chunkstore.Name]int64, error) {
	all := map[chunkstore.Name]int64{}
	return all, p.do(true, func() error {
		for e, err := range p.files.List(ctx, kind) {
			if err != nil {
				return err
			}
			all[e.Name] = e.SizeBytes
		}
		return nil
	})
}

// sizeBytes adds up the files of the repository.
func (r *Repository) sizeBytes(ctx context.Context) (total int64, err error) {
	for _, kind := range chunkstore.Kinds() {
		for e, err := range r.List(ctx, kind) {
			if err != nil {
				return 0, err
			}
			total += e.SizeBytes
		}
	}
	return total, nil
}

// removeFrom deletes what is left of the repository on a volume that is neither its own nor its target.
func (r *Repository) removeFrom(ctx context.Context, name string) error {
	v, err := r.set.volume(name)
	if err != nil {
		return err
	}
	if err := errors.Join(r.set.settle(), r.gate.awaitReaders(ctx, name)); err != nil {
		return err
	}
	// While a repository is being refilled, this may be all that is left of it.
	e, _ := r.entry()
	if e.Refill || e.Target == name || !slices.Contains(e.Others, name) {
		return nil
	}
	p, err := r.current()
	if err == nil {
		err = p.verify()
	}
	if err != nil {
		return err
	}
	r.copying.Lock()
	defer r.copying.Unlock()
	if err := v.do(true, func() error { return v.backend.Remove(ctx, r.owner) }); err != nil {
		return err
	}
	return r.set.changeEntry(r, func(e entry) (entry, error) {
		e.Others = without(e.Others, name)
		return e, nil
	})
}
