// Package earlyread reads from a repository that is being recovered, ahead of the recovery.
package earlyread

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/replication/manifest"
)

const (
	// blockBytes rounds a range, so that neighbouring blobs, such as the directories of a record, share a round trip.
	blockBytes = 64 << 10

	// maxCachedRangeBytes bounds the cache. An item's list and files are read several times for one page.
	maxCachedRangeBytes = 32 << 20
)

// Line is what the readers of a centre share. Its zero value is ready.
type Line struct {
	Requested job.Precedence // bytes are being fetched for a reader

	ranges rangeCache
}

// Forget empties the cache of ranges.
func (l *Line) Forget() { l.ranges.clear() }

// Files are the files of a repository that is being recovered. A range of a pack that is not back yet is read from a holder, and not
// stored: a whole pack would take a slow line many seconds. The repository authenticates each blob, and has the pack healed if one is wrong.
type Files struct {
	volumes.Files
	Repository string
	Set        manifest.Set
	Withheld   map[string]bool // snapshots whose index is not back
	Fetcher    *fetch.Fetcher
	Line       *Line
}

// Open implements [repository.Files].
func (f *Files) Open(ctx context.Context, name chunkstore.Name) (io.ReadCloser, error) {
	if f.Withheld[name.String()] {
		return nil, fmt.Errorf("the index of %s is not back yet: %w", name, rpc.ErrRecovering)
	}
	return f.Files.Open(ctx, name)
}

// ReadRange implements [repository.Files]. If no holder gives the range it returns the local error, and the healer finds out why.
func (f *Files) ReadRange(ctx context.Context, name chunkstore.Name, offset int64, buf []byte) error {
	absent := f.Files.ReadRange(ctx, name, offset, buf)
	if name.Kind != chunkstore.Pack || !errors.Is(absent, fs.ErrNotExist) {
		return absent
	}
	pack, registered := f.Set.File(name.String())
	end := offset + int64(len(buf))
	if !registered || end > pack.SizeBytes {
		return absent
	}
	if f.Line.ranges.read(name, offset, buf) {
		return nil
	}

	from := offset - offset%blockBytes
	to := min(end+blockBytes-1-(end-1)%blockBytes, pack.SizeBytes)
	r := packRange{pack: name, offset: from, data: make([]byte, to-from)}
	defer f.Line.Requested.Begin()()
	if !f.Fetcher.Range(ctx, f.Repository, pack.Name, r.offset, r.data) {
		return cmp.Or(ctx.Err(), absent)
	}
	f.Line.ranges.add(r)
	copy(buf, r.data[offset-from:])
	return nil
}

// packRange is ciphertext at an offset of a pack.
type packRange struct {
	pack   chunkstore.Name
	offset int64
	data   []byte
}

// rangeCache keeps the ranges that were fetched last. It is emptied when a repository is back, and no purge runs before all are.
type rangeCache struct {
	mu        sync.Mutex // guards the rest
	ranges    []packRange
	sizeBytes int
}

// read fills buf if one range has all of it.
func (c *rangeCache) read(pack chunkstore.Name, offset int64, buf []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range slices.Backward(c.ranges) {
		if r.pack == pack && r.offset <= offset && offset+int64(len(buf)) <= r.offset+int64(len(r.data)) {
			copy(buf, r.data[offset-r.offset:])
			return true
		}
	}
	return false
}

func (c *rangeCache) add(r packRange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ranges, c.sizeBytes = append(c.ranges, r), c.sizeBytes+max(len(r.data), blockBytes)
	for c.sizeBytes > maxCachedRangeBytes {
		c.sizeBytes -= max(len(c.ranges[0].data), blockBytes)
		c.ranges = slices.Delete(c.ranges, 0, 1)
	}
}

func (c *rangeCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ranges, c.sizeBytes = nil, 0
}
