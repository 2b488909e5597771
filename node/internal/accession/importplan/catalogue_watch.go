package importplan

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"path/filepath"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/status/message"
)

// OutdatedError says that a catalogue is no longer the one that a plan has read.
type OutdatedError struct{ *message.Message }

// Large catalogues are not read again for each record. In between, their size and time stand for them.
const (
	alwaysReadBytes = 16 << 20 // of all catalogues
	readAgainAfter  = 10 * time.Minute
)

// CatalogueWatch compares the catalogues of a plan with the source. The zero value is ready, and it is safe for concurrent use.
type CatalogueWatch struct {
	mu        sync.Mutex // guards the rest, held while catalogues are read
	checkedAt time.Time
	read      map[string]readFile // by path
}

// readFile is a catalogue that had the planned content.
type readFile struct {
	sizeBytes   int64
	modTime, at time.Time
}

// Check returns an [OutdatedError] if a catalogue has changed, and another error if one cannot be read. It does nothing if a check has
// passed within maxAge.
func (w *CatalogueWatch) Check(ctx context.Context, cfg *config.Config, plan *Plan, maxAge time.Duration) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.checkedAt) < maxAge {
		return nil
	}

	var paths []string
	sums := map[string][]byte{}
	if err := plan.Catalogues(func(path string, sum []byte) { paths, sums[path] = append(paths, path), sum }); err != nil {
		return err
	}

	var totalBytes int64
	for _, f := range w.read {
		totalBytes += f.sizeBytes
	}
	if totalBytes <= alwaysReadBytes {
		w.read = map[string]readFile{}
	}

	for _, path := range paths {
		switch same, err := w.isSame(ctx, cfg, path, sums[path]); {
		case errors.Is(err, ErrAway), err != nil && ctx.Err() != nil:
			return err
		case err != nil:
			return awayError{message.New("import_plan.not_there", "path", path)}
		case !same:
			return OutdatedError{message.New("import_plan.catalogue_changed", "path", path)}
		}
	}
	w.checkedAt = time.Now()
	return nil
}

func (w *CatalogueWatch) isSame(ctx context.Context, cfg *config.Config, path string, planned []byte) (bool, error) {
	dir, err := openFolder(ctx, cfg, filepath.Dir(path))
	if err != nil {
		return false, err
	}
	defer dir.Close()
	f, err := dir.Open(ctx, filepath.Base(path))
	if err != nil {
		return false, err
	}
	defer f.Close()

	if last, ok := w.read[path]; ok && last.sizeBytes == f.Size() && last.modTime.Equal(f.ModTime) && time.Since(last.at) < readAgainAfter {
		return true, nil
	}
	delete(w.read, path)

	sum := sha256.New()
	if _, err := io.CopyBuffer(sum, f, make([]byte, 256<<10)); err != nil || !bytes.Equal(sum.Sum(nil), planned) {
		return false, err
	}
	w.read[path] = readFile{f.Size(), f.ModTime, time.Now()}
	return true, nil
}
