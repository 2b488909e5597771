package scantext

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"dengbei/node/durable"
	"dengbei/node/internal/render"
)

// Store is the text in the data directory. Its methods take a record's registration number, and a file's SHA-256 in hex. It is safe for
// concurrent use.
type Store struct {
	dir string
	mu  sync.Mutex // held while a file is written or removed
}

// NewStore returns the store in a directory, which is made with the first page.
func NewStore(dir string) *Store { return &Store{dir: dir} }

// path refuses names that would lead anywhere else.
func (s *Store) path(names ...string) (string, error) {
	for _, name := range names {
		if name == "" || strings.Trim(name, "0123456789abcdefX-") != "" {
			return "", fmt.Errorf("recognised text named %.80q: %w", name, fs.ErrInvalid)
		}
	}
	return filepath.Join(s.dir, filepath.Join(names...)), nil
}

// Pages returns the pages of a file that can be read here, or nil.
func (s *Store) Pages(number, file string) []render.Scan {
	path, err := s.path(number, file)
	if err != nil {
		return nil
	}
	content, _ := os.ReadFile(path) // what came before an error still counts
	return decode(file, content)
}

// Keep durably adds a page that OCR has read, if wanted reports true. No removal comes between that answer and the write.
func (s *Store) Keep(number, file string, p render.Scan, wanted func() bool) error {
	return s.add(number, file, []render.Scan{p}, wanted, true)
}

// Copy is [Store.Keep] for pages that are also kept elsewhere. They may not survive a power failure before [Store.Sync].
func (s *Store) Copy(number, file string, pages []render.Scan, wanted func() bool) error {
	return s.add(number, file, pages, wanted, false)
}

func (s *Store) add(number, file string, pages []render.Scan, wanted func() bool, synced bool) error {
	path, err := s.path(number, file)
	if err != nil || len(pages) == 0 {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !synced { // under the lock, because several readers may copy the same pages
		pages = Missing(s.Pages(number, file), pages)
	}
	if len(pages) == 0 || !wanted() {
		return nil
	}

	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.Write(encode(file, pages)); err != nil || !synced {
		return errors.Join(err, f.Close())
	}

	return errors.Join(f.Sync(), f.Close(), durable.SyncDir(dir), durable.SyncDir(s.dir), durable.SyncDir(filepath.Dir(s.dir)))
}

// Sync makes all pages durable.
func (s *Store) Sync() error {
	if _, err := os.Stat(s.dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return syncTree(s.dir)
}

// Has reports whether the store may have text of a record.
func (s *Store) Has(number string) bool {
	dir, err := s.path(number)
	if err != nil {
		return false
	}
	_, err = os.Lstat(dir)
	return !errors.Is(err, fs.ErrNotExist)
}

// RemoveRecord durably deletes all text of a record.
func (s *Store) RemoveRecord(number string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir, err := s.path(number)
	if err != nil || !s.Has(number) {
		return err
	}
	return errors.Join(os.RemoveAll(dir), durable.SyncDir(s.dir))
}

// RemoveFiles durably deletes the text of some files of a record.
func (s *Store) RemoveFiles(number string, files []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir, err := s.path(number)
	if err != nil || !s.Has(number) {
		return err
	}

	for _, file := range files {
		if path, err := s.path(number, file); err == nil { // else nothing was kept under that name
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
	}
	return durable.SyncDir(dir)
}
