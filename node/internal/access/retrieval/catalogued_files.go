package retrieval

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/access/dispatch"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// leavingFiles gives those files of a record that the rows of the catalogue name, each once.
func (s *Service) leavingFiles(ctx context.Context, members *memberReader, g *grant) iter.Seq2[*dispatch.File, error] {
	rec := members.record
	return func(yield func(*dispatch.File, error) bool) {
		l, err := s.leavingOf(ctx, rec, g)
		if err != nil {
			yield(nil, err)
			return
		}
		wanted := l.storedIn(rec)
		if len(wanted) == 0 {
			return
		}

		// The fonds was applied item by item, so the walk has no selection.
		for stored, err := range s.outgoingFiles(ctx, rec, &grant{by: g.by, unit: g.unit}, true) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, f := range wanted[stored.Path] {
				out := stored
				if f.Container != "" {
					out = members.file(ctx, f, stored)
				}
				if why := l.closed[fileOf{rec.GetSeq(), out.Path}]; why != nil {
					out.Err = why
				}
				if !yield(out, nil) {
					return
				}
			}
		}
	}
}

// storedIn returns the files that leave from a record, by the path in its bag of the file or its container.
func (l *leaving) storedIn(rec *registrypb.Record) map[string][]item.File {
	files, seen := map[string][]item.File{}, map[string]bool{}
	for _, it := range l.items {
		for _, part := range it.Renditions.Present() {
			for _, f := range part.Item.Files {
				if part.Record.GetSeq() == rec.GetSeq() && !seen[leavingPath(f)] {
					files[pathInBag(f)], seen[leavingPath(f)] = append(files[pathInBag(f)], f), true
				}
			}
		}
	}
	return files
}

// memberReader reads files out of the container of a record. It is safe for concurrent use.
type memberReader struct {
	lists  *itemlist.Lists
	record *registrypb.Record

	mu      sync.Mutex // guards the rest, and is held while a member is read
	payload *itemlist.Payload
	closed  bool
}

// file returns a member, which can be read until ctx ends or the reader is closed.
func (m *memberReader) file(ctx context.Context, f item.File, container *dispatch.File) *dispatch.File {
	out := &dispatch.File{Path: leavingPath(f), SizeBytes: f.SizeBytes, Mode: container.Mode, ModifiedAt: container.ModifiedAt}
	out.Read = func(_ context.Context, from int64, write func([]byte) error) error {
		return m.read(ctx, f, from, write)
	}

	var errSHA256, errSM3 error
	out.SHA256, errSHA256 = digest.Parse(f.SHA256)
	out.SM3, errSM3 = digest.Parse("sm3:" + f.SM3)
	out.Err = errors.Join(errSHA256, errSM3, intake.CheckPath(out.Path[len(BagPayload):]))
	return out
}

func (m *memberReader) read(ctx context.Context, f item.File, from int64, write func([]byte) error) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return fs.ErrClosed
	}
	if m.payload == nil {
		if m.payload, err = m.lists.OpenPayload(ctx, m.record); err != nil {
			return err
		}
	}

	content, err := m.payload.Open(f)
	if err != nil {
		return err
	}
	defer content.Close()
	for offset := from; offset < f.SizeBytes; offset += storage.RestorePiece {
		piece := make([]byte, min(storage.RestorePiece, f.SizeBytes-offset)) // the stream may keep it
		if n, err := content.ReadAt(piece, offset); n < len(piece) {
			return filestore.Unreadable(err)
		}
		if err := write(piece); err != nil {
			return err
		}
	}
	return nil
}

func (m *memberReader) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed = true; m.payload != nil {
		_ = m.payload.Close() // it was only read
	}
}
