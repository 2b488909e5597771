package filestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
)

// maxDocumentBytes bounds one document in memory: the manifest of a million files.
const maxDocumentBytes = 256 << 20

// Documents keeps immutable bodies (backup manifests, inspection reports) named by their SHA-256, those of each repository
// apart: whoever may read one repository gets no document of another by knowing its digest. Its methods may be called
// concurrently; names of repositories were checked with [manifest.CheckRepository].
type Documents struct{ dir string }

// OpenDocuments opens the documents in dir and removes what a crash left there.
func OpenDocuments(dir string) (*Documents, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open documents: %w", err)
	}
	repositories, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("open documents: %w", err)
	}
	for _, r := range repositories {
		if err := sweepDocuments(filepath.Join(dir, r.Name())); err != nil {
			return nil, fmt.Errorf("open documents: %w", err)
		}
	}
	return &Documents{dir}, nil
}

// sweptMark is an empty directory beside the documents of a repository to which nothing was written since they were swept.
const sweptMark = ".swept"

// sweepDocuments removes what a crash left among the documents of one repository: it was never confirmed to anybody.
func sweepDocuments(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, sweptMark)); !errors.Is(err, fs.ErrNotExist) {
		return nil // swept, or no directory of ours
	}
	left, err := filepath.Glob(filepath.Join(dir, "*", ".tmp-*"))
	if err != nil {
		return err
	}
	for _, p := range left {
		if err := os.Remove(p); err != nil {
			return err
		}
	}
	_ = os.Mkdir(filepath.Join(dir, sweptMark), 0o700) // without it, the next start sweeps again
	return nil
}

// Path returns the file of a document.
func (d *Documents) Path(repository string, id digest.Digest) string {
	h := id.Hex()
	return filepath.Join(d.dir, repository, h[:2], h)
}

// PutBytes stores b under its SHA-256; on nil it survives power loss. What is stored already and whole is not written again.
func (d *Documents) PutBytes(repository string, b []byte) (digest.Digest, error) {
	id := digest.Of(b)
	if len(b) > maxDocumentBytes {
		return id, fmt.Errorf("document %s: %d bytes, at most %d", id, len(b), maxDocumentBytes)
	}
	path := d.Path(repository, id)
	if _, err := d.Get(repository, id); err != nil {
		_ = os.Remove(filepath.Join(d.dir, repository, sweptMark)) // mostly there is none
		if err := datadir.WriteFile(path, b); err != nil {
			return id, fmt.Errorf("document %s: %w", id, err)
		}
	}
	// Its directories may be new, or have been made by another call that has not synced them yet.
	for _, dir := range []string{filepath.Dir(path), filepath.Join(d.dir, repository), d.dir} {
		if err := durable.SyncDir(dir); err != nil {
			return id, fmt.Errorf("document %s: %w", id, err)
		}
	}
	return id, nil
}

// Put stores what r delivers under id, or gives [digest.ErrMismatch] and leaves no trace.
func (d *Documents) Put(_ context.Context, repository string, id digest.Digest, r io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(r, maxDocumentBytes+1))
	if err != nil {
		return fmt.Errorf("document %s: %w", id, err)
	}
	if digest.Of(b) != id {
		return fmt.Errorf("document %s: %w", id, digest.ErrMismatch)
	}
	_, err = d.PutBytes(repository, b)
	return err
}

// Get returns the document, verified; [fs.ErrNotExist] or [digest.ErrMismatch] otherwise.
func (d *Documents) Get(repository string, id digest.Digest) ([]byte, error) {
	b, err := os.ReadFile(d.Path(repository, id))
	if err != nil {
		return nil, fmt.Errorf("document %s: %w", id, err)
	}
	if digest.Of(b) != id {
		return nil, fmt.Errorf("document %s: %w", id, digest.ErrMismatch)
	}
	return b, nil
}

// Erase deletes a document durably. One that is not there is no error.
func (d *Documents) Erase(repository string, id digest.Digest) error {
	path := d.Path(repository, id)
	if err := os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

// Open returns a reader of the document, whose bytes were verified.
func (d *Documents) Open(_ context.Context, repository string, id digest.Digest) (io.ReadCloser, error) {
	b, err := d.Get(repository, id)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(b)), nil
}

// Size is [Store.Has] without reading a document to verify it: replication uses it for files that it has verified before.
func (s *Store) Size(ctx context.Context, name string) (int64, bool, error) {
	d, ok := DocumentDigest(name)
	if !ok {
		return s.Has(ctx, name)
	}
	info, err := os.Stat(s.Docs.Path(s.ID, d))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("document %s: %w", d, err)
	}
	return info.Size(), true, nil
}
