package series

import (
	"context"
	"errors"
	"fmt"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// WhileDetached calls f, which may take content out of a repository, while no waiting version depends on that repository. A version has
// a receipt, so it must outlive the expiry of those that it was sent against: it gets copies of their chunks first.
func (q *Quarantine) WhileDetached(ctx context.Context, repository string, f func() error) error {
	q.mu.Lock()
	busy := q.committing[repository] > 0 || q.rewriting[repository]
	if !busy {
		q.rewriting[repository] = true
	}
	q.mu.Unlock()
	if busy {
		return fmt.Errorf("%w: a version is being checked against it, try again when it is: %w",
			message.New("about.repository", "repository", repository), rpc.ErrState)
	}
	defer func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.rewriting, repository)
	}()
	for _, s := range q.List(intake.Filter{Phases: recordinfo.WaitingPhases()}) {
		if !q.HasChanges(s.ID) {
			continue
		}
		// One that is damaged already is returned to its unit, and holds nothing up.
		if err := q.detach(ctx, s.ID, repository); err != nil && !errors.Is(err, rpc.ErrLost) {
			return fmt.Errorf("%w: copy what submission %s needs of it: %w", message.New("about.repository", "repository", repository), s.ID.Hex(), err)
		}
	}
	return f()
}

// whileCommitting calls f while nothing is taken out of a repository.
func (q *Quarantine) whileCommitting(repository string, f func() error) error {
	q.mu.Lock()
	busy := q.rewriting[repository]
	if !busy {
		q.committing[repository]++
	}
	q.mu.Unlock()
	if busy {
		return fmt.Errorf("earlier versions are being removed, send again: %w", intake.ErrBusy)
	}
	defer func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if q.committing[repository]--; q.committing[repository] == 0 {
			delete(q.committing, repository)
		}
	}()
	return f()
}

// detach copies the chunks that a version has in a repository into its changes. The old list holds until the new one replaces it.
func (q *Quarantine) detach(ctx context.Context, id digest.Digest, from string) error {
	if l, err := q.list(id); err != nil || l.Repository != from {
		return err
	}
	l, err := loadList(q.ChangesDir(id)) // a copy of its own
	if err != nil {
		return err
	}
	src, end := q.source(ctx, id, l), int64(0)
	for c := range l.chunks {
		end = max(end, c.Frame.Offset+int64(c.Frame.SizeBytes))
	}
	w, err := appendFrames(src.dir, end)
	if err != nil {
		return err
	}
	if err := copyStored(l, src, w); err != nil {
		return errors.Join(err, w.file.Truncate(end), w.close())
	}
	if err := w.close(); err != nil {
		return err
	}
	l.Repository = ""
	defer q.forget(id)
	return l.save(src.dir)
}

// copyStored gives every chunk of l a frame.
func copyStored(l *chunkList, src source, w *frameWriter) error {
	e, err := encoder()
	if err != nil {
		return err
	}
	copied := map[repository.ID]frame{}
	var content, compressed []byte
	for c := range l.chunks {
		if c.Frame.SizeBytes > 0 {
			continue
		}
		if _, ok := copied[c.ID]; !ok {
			if content, err = src.load(c, content); err != nil {
				return err
			}
			compressed = e.EncodeAll(content, compressed[:0])
			if copied[c.ID], err = w.add(c.ID, compressed); err != nil {
				return err
			}
		}
		c.Frame = copied[c.ID]
	}
	return nil
}
