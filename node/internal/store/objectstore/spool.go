package objectstore

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/volumes"
)

// spoolError marks a full spool disk.
func spoolError(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: %w", chunkstore.ErrFull, err)
	}
	return err
}

// staged is a [chunkstore.Staged] in a spool file without a name, of which a crash leaves nothing.
type staged struct {
	ctx   context.Context
	files *files
	kind  chunkstore.Kind
	file  *os.File
	hash  hash.Hash
	size  int64
	err   error // of the first write that failed, or fs.ErrClosed
}

func (f *files) Stage(kind chunkstore.Kind) (chunkstore.Staged, error) {
	return f.stage(f.bucket.ctx, kind)
}

func (f *files) stage(ctx context.Context, kind chunkstore.Kind) (chunkstore.Staged, error) {
	if err := errors.Join(checkKind(kind), os.MkdirAll(f.spool, 0o700)); err != nil {
		return nil, spoolError(err)
	}
	file, err := os.CreateTemp(f.spool, "put-")
	if err != nil {
		return nil, spoolError(err)
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &staged{ctx: ctx, files: f, kind: kind, file: file, hash: digest.SHA256.New()}, nil
}

func (s *staged) Write(b []byte) (int, error) {
	if s.err == nil {
		s.err = s.ctx.Err()
	}
	if s.err != nil {
		return 0, s.err
	}
	n, err := s.file.Write(b)
	s.hash.Write(b[:n])
	s.size += int64(n)
	s.err = spoolError(err)
	return n, s.err
}

func (s *staged) Sum() digest.Digest { return digest.FromHash(digest.SHA256, s.hash) }

func (s *staged) SizeBytes() int64 { return s.size }

func (s *staged) Commit() (chunkstore.Entry, error) {
	defer s.Abort()
	e, err := chunkstore.Entry{Name: chunkstore.Name{Kind: s.kind, ID: s.Sum()}, SizeBytes: s.size}, s.err
	if err == nil {
		err = s.files.store(s.ctx, e, s.file, false)
	}
	if err != nil {
		return chunkstore.Entry{}, fmt.Errorf("store %s: %w", e.Name, err)
	}
	return e, nil
}

func (s *staged) Abort() {
	s.file.Close()
	s.err = fs.ErrClosed
}

// incoming is a [volumes.Incoming] whose part stays in the spool until it is whole. The part is not synced: it is hashed before it counts.
type incoming struct {
	files   *files
	entry   chunkstore.Entry
	file    *os.File // nil once closed
	off     int64
	replace bool
}

func (f *files) part(name chunkstore.Name) string { return filepath.Join(f.spool, flat(name)+".part") }

func (f *files) Receive(name chunkstore.Name, sizeBytes int64, replace bool) (volumes.Incoming, error) {
	if _, err := f.key(name); err != nil || name.ID.IsZero() || sizeBytes < 0 {
		return nil, fmt.Errorf("receive %s %s of %d bytes: %w", name.Kind, name.ID, sizeBytes, chunkstore.ErrName)
	}
	in := &incoming{files: f, entry: chunkstore.Entry{Name: name, SizeBytes: sizeBytes}, replace: replace}
	if err := in.resume(); err != nil {
		in.Close()
		return nil, fmt.Errorf("receive %s: %w", name, spoolError(err))
	}
	return in, nil
}

func (in *incoming) resume() (err error) {
	f, path := in.files, in.files.part(in.entry.Name)
	if err := os.MkdirAll(f.spool, 0o700); err != nil {
		return err
	}
	if in.file, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return err
	}
	if err := syscall.Flock(int(in.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return chunkstore.ErrBusy
	} else if err != nil {
		return err
	}
	part, err := in.file.Stat()
	if err != nil {
		return err
	}
	if now, err := os.Stat(path); err != nil || !os.SameFile(part, now) { // another receive ended between open and lock
		return chunkstore.ErrBusy
	}
	if !in.replace {
		if _, err := f.Stat(in.entry.Name); err == nil {
			return errors.Join(fs.ErrExist, in.Discard())
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := f.bucket.fits(in.entry.SizeBytes); err != nil {
		return errors.Join(err, in.Discard())
	}
	if part.Size() > in.entry.SizeBytes {
		return in.file.Truncate(0)
	}
	in.off = part.Size()
	return nil
}

func (in *incoming) Offset() int64 { return in.off }

func (in *incoming) Write(b []byte) (int, error) {
	if in.file == nil {
		return 0, fmt.Errorf("receive %s: %w", in.entry.Name, fs.ErrClosed)
	}
	if int64(len(b)) > in.entry.SizeBytes-in.off {
		return 0, fmt.Errorf("receive %s: more than %d bytes: %w", in.entry.Name, in.entry.SizeBytes, chunkstore.ErrSize)
	}
	n, err := in.file.WriteAt(b, in.off)
	in.off += int64(n)
	return n, spoolError(err)
}

// Commit hashes the part, uploads it, and reads the object back.
func (in *incoming) Commit(ctx context.Context) error {
	if err := in.commit(ctx); err != nil {
		return fmt.Errorf("receive %s: %w", in.entry.Name, err)
	}
	return in.Discard()
}

func (in *incoming) commit(ctx context.Context) error {
	f, e := in.files, in.entry
	if in.file == nil {
		return fs.ErrClosed
	}
	if in.off != e.SizeBytes {
		return fmt.Errorf("%d of %d bytes: %w", in.off, e.SizeBytes, chunkstore.ErrSize)
	}
	sum := digest.SHA256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(in.file, 0, e.SizeBytes)); err != nil {
		return err
	}
	if digest.FromHash(digest.SHA256, sum) != e.Name.ID {
		return errors.Join(digest.ErrMismatch, in.Discard())
	}
	if err := f.store(ctx, e, in.file, in.replace); err != nil {
		return err
	}
	err := f.Verify(ctx, e.Name)
	if errors.Is(err, digest.ErrMismatch) || errors.Is(err, fs.ErrNotExist) { // the store's fault, not the sender's
		return errors.Join(volumes.Unreachable(f.dir+" does not return what it has accepted", err), f.Remove(ctx, e.Name))
	}
	return err
}

func (in *incoming) Close() error {
	if in.file == nil {
		return nil
	}
	err := in.file.Close()
	in.file = nil
	return err
}

func (in *incoming) Discard() error {
	if in.file == nil {
		return nil
	}
	return errors.Join(os.RemoveAll(in.file.Name()), in.Close())
}
