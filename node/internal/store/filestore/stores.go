// Package filestore keeps the files and documents of one repository by the names that manifests give them, for replication and repair.
package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/volumes"
	"dengbei/registry"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// Store gives replication one repository: its files lie in a chunkstore, the documents of its backups in the
// node's documents.
type Store struct {
	ID    string
	Files volumes.Files
	Docs  *Documents
	// Config is the digest of the repository's config, which is not part of its name.
	Config digest.Digest
	// Reserve is what stays free on the disk of a scratch directory. Volumes keep their reserve themselves.
	Reserve int64
}

var _ replication.Store = (*Store)(nil)

// DocumentName returns the name under which manifests list a document.
func DocumentName(d digest.Digest) string { return "documents/" + d.Hex() }

// DocumentDigest returns the digest in the name of a document.
func DocumentDigest(name string) (digest.Digest, bool) {
	hex, ok := strings.CutPrefix(name, "documents/")
	if !ok {
		return digest.Digest{}, false
	}
	d, err := digest.Parse(hex)
	return d, err == nil
}

// Name returns the chunk store's name for a file of a manifest.
func (s *Store) Name(name string) (chunkstore.Name, error) {
	if name == "config" {
		return chunkstore.Name{Kind: chunkstore.Config, ID: s.Config}, nil
	}
	return chunkstore.ParseName(name)
}

// Has implements [replication.Store].
func (s *Store) Has(ctx context.Context, name string) (int64, bool, error) {
	if d, ok := DocumentDigest(name); ok {
		b, err := s.Docs.Get(s.ID, d)
		if errors.Is(err, fs.ErrNotExist) || IsDamaged(err) {
			return 0, false, nil
		}
		return int64(len(b)), err == nil, err
	}
	n, err := s.Name(name)
	if err != nil {
		return 0, false, err
	}
	size, err := s.Files.Stat(n)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	return size, err == nil, err
}

// Receive implements [replication.Store].
func (s *Store) Receive(ctx context.Context, f manifest.File) (replication.Incoming, error) {
	if d, ok := DocumentDigest(f.Name); ok {
		if f.SizeBytes > maxDocumentBytes {
			return nil, fmt.Errorf("document %s: %d bytes, at most %d", d, f.SizeBytes, maxDocumentBytes)
		}
		if _, err := s.Docs.Get(s.ID, d); err == nil {
			return nil, fmt.Errorf("document %s: %w", d, fs.ErrExist)
		}
		return &incomingDocument{store: s, id: d, size: f.SizeBytes}, nil
	}
	n, err := s.Name(f.Name)
	if err != nil {
		return nil, err
	}
	n.ID = f.SHA256
	if err := volumes.KeepFree(s.Files.Dir(), s.Reserve); err != nil {
		return nil, StoreError(err)
	}
	in, err := volumes.Receive(s.Files, n, f.SizeBytes, false)
	if err != nil {
		return nil, StoreError(err)
	}
	return incomingFile{in}, nil
}

// StoreError lets replication recognise what it acts on.
func StoreError(err error) error {
	switch {
	case errors.Is(err, chunkstore.ErrFull):
		return fmt.Errorf("%w: %w", replication.ErrFull, err)
	case errors.Is(err, chunkstore.ErrBusy):
		return fmt.Errorf("%w: %w", replication.ErrBusy, err)
	default:
		return err
	}
}

// ServeError lets a peer tell what is not here, and what cannot be told now, from what is damaged.
func ServeError(err error) error {
	switch {
	case errors.Is(err, chunkstore.ErrNotRepository): // nothing of it has come yet
		return fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	case errors.Is(err, registry.ErrClosed), chunkstore.Unreached(err):
		return fmt.Errorf("%w: %w", replication.ErrLater, err)
	default:
		return err
	}
}

type incomingFile struct{ volumes.Incoming }

func (i incomingFile) Write(b []byte) (int, error) {
	n, err := i.Incoming.Write(b)
	return n, StoreError(err)
}

func (i incomingFile) Commit(ctx context.Context) error { return StoreError(i.Incoming.Commit(ctx)) }

// incomingDocument collects a document; it is small, so an interrupted one begins anew.
type incomingDocument struct {
	store *Store
	id    digest.Digest
	size  int64
	buf   bytes.Buffer
	done  bool
}

func (i *incomingDocument) Offset() int64 { return int64(i.buf.Len()) }

func (i *incomingDocument) Write(b []byte) (int, error) {
	if int64(i.buf.Len()+len(b)) > i.size {
		return 0, fmt.Errorf("document %s is longer than announced: %w", i.id, digest.ErrMismatch)
	}
	return i.buf.Write(b)
}

func (i *incomingDocument) Commit(ctx context.Context) error {
	if i.done {
		return fmt.Errorf("document %s: %w", i.id, os.ErrClosed)
	}
	i.done = true
	return i.store.Docs.Put(ctx, i.store.ID, i.id, &i.buf)
}

func (i *incomingDocument) Discard() error { return i.Close() }

func (i *incomingDocument) Close() error {
	i.done = true
	return nil
}

// Open implements [replication.Store].
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if d, ok := DocumentDigest(name); ok {
		return s.Docs.Open(ctx, s.ID, d)
	}
	n, err := s.Name(name)
	if err != nil {
		return nil, err
	}
	return s.Files.Open(ctx, n)
}

// Quarantine implements [replication.Store].
func (s *Store) Quarantine(_ context.Context, name string) error {
	if d, ok := DocumentDigest(name); ok {
		return s.Docs.remove(s.ID, d)
	}
	n, err := s.Name(name)
	if err != nil {
		return err
	}
	return s.Files.Quarantine(n)
}

// RepairingStore is a repository that may be damaged: a file counts as stored only if its bytes are sound, and what is received
// takes the place of what is not.
type RepairingStore struct{ *Store }

// Has implements [replication.Store].
func (s RepairingStore) Has(ctx context.Context, name string) (int64, bool, error) {
	size, ok, err := s.Store.Has(ctx, name)
	if _, isDocument := DocumentDigest(name); isDocument || !ok || err != nil {
		return size, ok, err
	}
	n, err := s.Name(name)
	if err != nil {
		return 0, false, err
	}
	err = s.Files.Verify(ctx, n)
	if ctx.Err() != nil || chunkstore.Unreached(err) { // which says nothing about its bytes
		return 0, false, err
	}
	return size, err == nil, nil
}

// Receive implements [replication.Store].
func (s RepairingStore) Receive(ctx context.Context, f manifest.File) (replication.Incoming, error) {
	if _, isDocument := DocumentDigest(f.Name); isDocument {
		return s.Store.Receive(ctx, f)
	}
	n, err := s.Name(f.Name)
	if err != nil {
		return nil, err
	}
	n.ID = f.SHA256
	in, err := volumes.Receive(s.Files, n, f.SizeBytes, true)
	if err != nil {
		return nil, StoreError(err)
	}
	return incomingFile{in}, nil
}

// Content opens a file for serving.
func (s *Store) Content(ctx context.Context, name string) (replication.Content, int64, error) {
	if d, ok := DocumentDigest(name); ok {
		return s.Docs.Content(s.ID, d)
	}
	n, err := s.Name(name)
	if err != nil {
		return nil, 0, err
	}
	return OpenContent(ctx, s.Files, n)
}

// OpenContent opens a file without verifying it, and returns its size.
func OpenContent(ctx context.Context, files volumes.Files, n chunkstore.Name) (replication.Content, int64, error) {
	size, err := files.Stat(n)
	if err != nil {
		return nil, 0, err
	}
	file, err := files.OpenRanges(ctx, n)
	if err != nil {
		return nil, 0, err
	}
	return &fileContent{ctx: ctx, RangeReader: file, size: size}, size, nil
}

// fileContent keeps its file open: the system reads ahead only in one that is.
type fileContent struct {
	chunkstore.RangeReader
	ctx  context.Context // of the call that reads; the reader does not outlive it
	size int64
}

func (c *fileContent) ReadAt(b []byte, off int64) (int, error) {
	if off >= c.size {
		return 0, io.EOF
	}
	n := min(int64(len(b)), c.size-off)
	if err := c.ReadRange(c.ctx, off, b[:n]); err != nil {
		return 0, ServeError(err)
	}
	if n < int64(len(b)) {
		return int(n), io.EOF
	}
	return int(n), nil
}

// Content opens a document for serving, with the errors of [Documents.Get]. It is verified without being held in memory, since
// all holders fetch a long report at the same time.
func (d *Documents) Content(repository string, id digest.Digest) (replication.Content, int64, error) {
	f, err := os.Open(d.Path(repository, id))
	if err != nil {
		return nil, 0, fmt.Errorf("document %s: %w", id, err)
	}

	sum := digest.SHA256.New()
	sizeBytes, err := io.Copy(sum, f)
	if err == nil && digest.FromHash(digest.SHA256, sum) != id {
		err = digest.ErrMismatch
	}
	if err != nil {
		f.Close()
		return nil, 0, fmt.Errorf("document %s: %w", id, err)
	}
	return f, sizeBytes, nil
}

// remove takes a damaged document away; its name says exactly what to fetch in its place.
func (d *Documents) remove(repository string, id digest.Digest) error {
	if err := os.Remove(d.Path(repository, id)); err != nil {
		return fmt.Errorf("document %s: %w", id, err)
	}
	return nil
}
