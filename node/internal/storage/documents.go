package storage

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
	"dengbei/node/internal/datadir"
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
	// What a crash left was never confirmed to anybody.
	left, err := filepath.Glob(filepath.Join(dir, "*", "*", ".tmp-*"))
	if err != nil {
		return nil, fmt.Errorf("open documents: %w", err)
	}
	for _, p := range left {
		if err := os.Remove(p); err != nil {
			return nil, fmt.Errorf("open documents: %w", err)
		}
	}
	return &Documents{dir}, nil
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

// Open returns a reader of the document, whose bytes were verified.
func (d *Documents) Open(_ context.Context, repository string, id digest.Digest) (io.ReadCloser, error) {
	b, err := d.Get(repository, id)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(b)), nil
}
