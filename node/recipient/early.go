package recipient

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
)

const (
	// maxEarlyBytes is the size above which a file's digests are computed as it arrives: no others would be hashed beside it.
	maxEarlyBytes = 32 << 20
	// A batch ends after batchFiles, or after batchBytes and a multiple of eight files, or after batchAge. A kill loses two at most.
	batchFiles, batchBytes, batchAge = 512, 32 << 20, time.Second
	// syncsAtOnce lets the syncs of a batch share commits of the file system's journal.
	syncsAtOnce = 16
	// minSyncAllFiles is from how many files on the whole file system is synced, although that waits for what others have written too.
	minSyncAllFiles = 64
)

// ReadBackEarly has files synced and read back in batches while later ones arrive. Their digests are then compared as read back, and they
// get their names and are counted after that. A large file is read back in steps while it arrives.
// So [ErrAgain] may be about an earlier file, and the restore counts only if [Folder.ReadBack] succeeds. Call it before the first file.
func (f *Folder) ReadBackEarly() {
	f.early = &earlyCheck{dir: f.dir, adopted: f.entries, failed: map[string]error{}}
	f.dir.early = f.early
}

// arrival is a file that is whole, under a temporary name, with the sums of the bytes that arrived.
type arrival struct {
	file *file
	temp string
	digest.Sums
}

// earlyCheck names files once they are synced, read back and compared. One batch is read while the next fills.
type earlyCheck struct {
	dir     *folder
	adopted int // entries of earlier runs
	serial  int // of the last temporary name

	batch     []arrival
	sizeBytes int64
	began     time.Time

	running errgroup.Group
	reading []arrival
	read    []digest.Sums // of reading; written by running

	failed map[string]error // by path below the target
}

// takes reports whether a file is checked here. c may be nil.
func (c *earlyCheck) takes(sizeBytes int64) bool { return c != nil && sizeBytes <= maxEarlyBytes }

func (c *earlyCheck) nextName() string {
	c.serial++
	return partName + strconv.Itoa(c.serial)
}

// newest returns the last file that waits, or nil. c may be nil.
func (c *earlyCheck) newest() *file {
	switch {
	case c != nil && len(c.batch) > 0:
		return c.batch[len(c.batch)-1].file
	case c != nil && len(c.reading) > 0:
		return c.reading[len(c.reading)-1].file
	}
	return nil
}

// add returns the entries of earlier files that are due.
func (c *earlyCheck) add(a arrival) ([]entry, error) {
	if len(c.batch) == 0 {
		c.began = time.Now()
	}
	c.batch, c.sizeBytes = append(c.batch, a), c.sizeBytes+a.file.SizeBytes
	if len(c.batch) >= batchFiles || c.sizeBytes >= batchBytes && len(c.batch)%digest.Lanes == 0 || time.Since(c.began) > batchAge {
		return c.turn()
	}
	return nil, nil
}

// flush returns the entries of all files that wait. c may be nil.
func (c *earlyCheck) flush() ([]entry, error) {
	if c.newest() == nil {
		return nil, nil
	}
	entries, err := c.turn()
	if err != nil {
		return entries, err
	}
	rest, err := c.turn()
	return append(entries, rest...), err
}

// turn begins to read the next batch, and names the files of the one before. After an error no file waits any more.
func (c *earlyCheck) turn() (entries []entry, err error) {
	err = c.running.Wait()
	done, sums, next := c.reading, c.read, c.batch
	c.reading, c.batch, c.sizeBytes = next, nil, 0
	if err == nil && len(next) > 0 {
		c.running.Go(func() (err error) {
			c.read, err = c.readBack(next)
			return err
		})
	}
	for i := 0; i < len(done) && err == nil; i++ {
		var e entry
		if e, err = c.dir.settle(done[i], sums[i]); err == nil {
			entries = append(entries, e)
		}
	}
	if err != nil {
		err = errors.Join(err, c.discard(done[len(entries):]...))
	}
	return entries, err
}

// discard removes these files and all that wait, since the journal must have no hole. They come again. c may be nil.
func (c *earlyCheck) discard(files ...arrival) (err error) {
	if c == nil {
		return nil
	}
	_ = c.running.Wait() // the next turn reports it
	for _, a := range slices.Concat(files, c.reading, c.batch) {
		err = errors.Join(err, durable.RemoveAllIn(c.dir.root, a.temp))
	}
	c.reading, c.batch, c.sizeBytes = nil, nil, 0
	return err
}

// readBack syncs files, and hashes what the medium gives back.
func (c *earlyCheck) readBack(batch []arrival) ([]digest.Sums, error) {
	synced, err := c.dir.syncAll(len(batch))
	if err != nil {
		return nil, err
	}
	openers := min(syncsAtOnce, len(batch))
	if synced { // none of them has to wait
		openers = 1
	}

	var syncs errgroup.Group
	files := make([]*os.File, len(batch))
	for first := range openers {
		syncs.Go(func() (err error) {
			for i := first; i < len(batch) && err == nil; i += openers {
				files[i], err = c.reopen(batch[i].temp, synced)
			}
			return err
		})
	}
	err = syncs.Wait()
	return digest.ReadEach(len(files), func(i int) (io.ReadCloser, error) { // which closes them
		if files[i] == nil {
			return nil, fs.ErrNotExist
		}
		return files[i], nil
	}, digest.SHA256, digest.SM3), err
}

// reopen returns a file that is synced and will be read from the medium, or nil if it is gone.
func (c *earlyCheck) reopen(name string, synced bool) (*os.File, error) {
	f, err := durable.OpenWhenFree(c.dir.root.OpenFile, name, os.O_RDWR|unpolled, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if !synced {
		err = f.Sync()
	}
	dropCache(f)
	readAhead(f)
	return f, err
}

// result returns why a file failed its check, or that it has since been removed or cut, as a virus scanner may do.
func (c *earlyCheck) result(files *statter, name string, sizeBytes int64) error {
	info, err := files.lstat(name)
	if err == nil && info.Size() != sizeBytes {
		err = fmt.Errorf("it has %d of %d bytes: %w", info.Size(), sizeBytes, digest.ErrMismatch)
	}
	return cmp.Or(c.failed[name], err)
}

// statter looks at one file of a root after the other. It keeps the directory open, where [os.Root] opens all on the way for each file.
type statter struct {
	root, dir *os.Root
	dirName   string
}

func (s *statter) lstat(name string) (_ fs.FileInfo, err error) {
	if dirName := path.Dir(name); s.dir == nil || s.dirName != dirName {
		s.close()
		if s.dir, err = s.root.OpenRoot(dirName); err != nil {
			return nil, err
		}
		s.dirName = dirName
	}
	return s.dir.Lstat(path.Base(name))
}

func (s *statter) close() {
	if s.dir != nil {
		_ = s.dir.Close() // nothing was written through it
		s.dir = nil
	}
}
