package recipient

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
)

const (
	// maxEarlyBytes is the size above which a file's SM3 is computed as it arrives: no others would be hashed beside it.
	maxEarlyBytes = 32 << 20
	// A batch ends after batchFiles, or after batchBytes and a multiple of eight files, or after batchAge. A kill loses two at most.
	batchFiles, batchBytes, batchAge = 256, 32 << 20, time.Second
	// syncsAtOnce lets the syncs of a batch share commits of the file system's journal.
	syncsAtOnce = 16
)

// ReadBackEarly has payload files synced and read back in batches while later ones arrive. Their SHA-256 is then compared on arrival and
// their SM3 as read back, so the restore counts only if [Folder.ReadBack] succeeds. Call it before the first file.
func (f *Folder) ReadBackEarly() {
	f.early = &earlyCheck{dir: f.dir, adopted: f.Files, failed: map[string]error{}}
	f.dir.early = f.early
}

// earlyCheck enters files in the journal once they are synced and read back. One batch is checked while the next fills.
type earlyCheck struct {
	dir     *folder
	adopted uint64 // payload files of earlier runs

	batch     []entry
	files     int // that the batch reads back
	sizeBytes int64
	began     time.Time

	running errgroup.Group
	failed  map[string]error // by path below the target; written by the running batch
}

// takes reports whether a file is checked here. c may be nil.
func (c *earlyCheck) takes(path string, sizeBytes int64) bool {
	return c != nil && strings.HasPrefix(path, payload) && sizeBytes <= maxEarlyBytes
}

func (c *earlyCheck) add(e entry) error {
	if len(c.batch) == 0 {
		c.began = time.Now()
	}
	c.batch, c.sizeBytes = append(c.batch, e), c.sizeBytes+e.SizeBytes
	if c.takes(e.Path, e.SizeBytes) {
		c.files++
	}
	if len(c.batch) >= batchFiles || c.sizeBytes >= batchBytes && c.files%8 == 0 || time.Since(c.began) > batchAge {
		return c.start()
	}
	return nil
}

func (c *earlyCheck) start() error {
	batch := c.batch
	c.batch, c.files, c.sizeBytes = nil, 0, 0
	if err := c.running.Wait(); err != nil || len(batch) == 0 {
		return err
	}
	c.running.Go(func() error { return c.check(batch) })
	return nil
}

// flush returns when the journal has every entry. c may be nil.
func (c *earlyCheck) flush() error {
	if c == nil {
		return nil
	}
	if err := c.start(); err != nil {
		return err
	}
	return c.running.Wait()
}

// check removes the files that differ, so that no later run adopts them.
func (c *earlyCheck) check(batch []entry) error {
	files := slices.DeleteFunc(slices.Clone(batch), func(e entry) bool { return e.Gap != nil || !c.takes(e.Path, e.SizeBytes) })
	var syncs errgroup.Group
	syncs.SetLimit(syncsAtOnce)
	for _, e := range files {
		syncs.Go(func() error { return c.sync(e.actual) })
	}
	if err := syncs.Wait(); err != nil {
		return err
	}
	sums, errs := digest.SM3Each(len(files), func(i int) (io.ReadCloser, error) { return c.dir.root.Open(files[i].actual) })
	for i, e := range files {
		if sums[i] == e.SM3 {
			continue
		}
		c.failed[e.actual] = cmp.Or(errs[i], fmt.Errorf("it has %s, want %s: %w", sums[i], e.SM3, digest.ErrMismatch))
		if err := durable.RemoveIn(c.dir.root, e.actual); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w: %w", ErrReadBack, err)
		}
	}
	for _, e := range batch {
		if err := c.dir.line(e); err != nil {
			return err
		}
	}
	return nil
}

func (c *earlyCheck) sync(name string) error {
	f, err := c.dir.root.OpenFile(name, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the read-back reports it
	} else if err != nil {
		return err
	}
	err = f.Sync()
	dropCache(f)
	readAhead(f)
	return errors.Join(err, f.Close())
}

// result returns why a file failed its check, or that it has since been removed or cut, as a virus scanner may do.
func (c *earlyCheck) result(name string, sizeBytes int64) error {
	info, err := c.dir.root.Lstat(name)
	if err == nil && info.Size() != sizeBytes {
		err = fmt.Errorf("it has %d of %d bytes: %w", info.Size(), sizeBytes, digest.ErrMismatch)
	}
	return cmp.Or(c.failed[name], err)
}
