package series

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sort"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/payload"
	"dengbei/node/rpc"
)

// File is a payload file of a submission in the quarantine.
type File = payload.QuarantinedFile

// errRead is matched by every error in reading a chunk of a file.
var errRead = errors.New("read")

// repairTime bounds the reading of one chunk, which may have to be repaired from another centre.
const repairTime = 5 * time.Minute

// source is where the chunks of a version are read from.
type source struct {
	ctx        context.Context
	dir        string
	repository func() (*repository.Repository, error)
}

// load returns a chunk, in buf if that is large enough. An error matching [rpc.ErrLost] says that it is gone.
func (s source) load(c *chunk, buf []byte) (b []byte, err error) {
	if c.Frame.SizeBytes > 0 {
		b, err = readFrame(s.dir, c, buf)
	} else {
		b, err = s.loadStored(c.ID, buf)
	}
	if err == nil && len(b) != int(c.SizeBytes) {
		err = fmt.Errorf("chunk %s has %d bytes, listed are %d: %w", c.ID, len(b), c.SizeBytes, rpc.ErrInvalid)
	}
	return b, err
}

func (s source) loadStored(id repository.ID, buf []byte) ([]byte, error) {
	repo, err := s.repository()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(s.ctx, repairTime)
	defer cancel()
	b, err := repo.LoadBlob(ctx, repository.DataBlob, id, buf[:0])
	switch {
	case err == nil:
		return b, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(filestore.Unreadable(err), rpc.ErrLost):
		return nil, fmt.Errorf("%w: %v", rpc.ErrLost, err)
	}
	return nil, fmt.Errorf("read an earlier version: %v", err) // as text, like [orLost]
}

// chunkedFile reads one file of a version from its chunks. It holds no open file.
type chunkedFile struct {
	source source
	reload func() (*listedFile, error) // nil if the list cannot change

	mu      sync.Mutex // guards the rest; held while a chunk is loaded
	file    *listedFile
	current int // chunk in content
	content []byte
	ahead   []*loading // the chunks after current
	spare   [][]byte
	loads   sync.WaitGroup
}

// loading is a chunk that is loaded before it is read.
type loading struct {
	content []byte
	err     error
	done    chan struct{} // closed when the rest is set
}

// ReadAt implements [io.ReaderAt].
func (f *chunkedFile) ReadAt(b []byte, off int64) (n int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n < len(b) {
		if off >= f.file.sizeBytes() {
			return n, io.EOF
		}
		i := sort.Search(len(f.file.Chunks), func(i int) bool { return f.file.Chunks[i].Start > off }) - 1
		if f.content == nil || f.current != i {
			if err := f.load(i); err != nil {
				return n, fmt.Errorf("%w %q at %d: %w", errRead, f.file.Path, off, err)
			}
		}
		copied := copy(b[n:], f.content[off-f.file.Chunks[i].Start:])
		n, off = n+copied, off+int64(copied)
	}
	return n, nil
}

func (f *chunkedFile) load(i int) error {
	content, err := f.take(i)
	if err != nil && f.reload != nil { // the version may have been detached from its repository since it was opened
		if now, failed := f.reload(); failed == nil && i < len(now.Chunks) && now.Chunks[i].Frame != f.file.Chunks[i].Frame {
			f.file, f.ahead = now, nil
			content, err = f.source.load(&f.file.Chunks[i], nil)
		}
	}
	if f.current, f.content = i, content; err != nil {
		f.content = nil
	}
	return err
}

// take returns a chunk. While they are taken in order, later ones are loaded on other processors, in groups that fill the lanes of SHA-256.
func (f *chunkedFile) take(i int) ([]byte, error) {
	if f.content == nil || i != f.current+1 {
		f.ahead = nil
		return f.source.load(&f.file.Chunks[i], f.content)
	}
	f.spare = append(f.spare, f.content)
	if len(f.ahead) <= digest.Lanes {
		for next := i + len(f.ahead); next < min(i+2*digest.Lanes, len(f.file.Chunks)); next++ {
			l, c := &loading{done: make(chan struct{})}, &f.file.Chunks[next]
			if n := len(f.spare); n > 0 {
				l.content, f.spare = f.spare[n-1], f.spare[:n-1]
			}
			f.ahead = append(f.ahead, l)
			f.loads.Go(func() {
				l.content, l.err = f.source.load(c, l.content)
				close(l.done)
			})
		}
	}
	l := f.ahead[0]
	f.ahead = f.ahead[1:]
	<-l.done
	return l.content, l.err
}

// Close waits for the chunks that are being loaded.
func (f *chunkedFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loads.Wait()
	return nil
}

func (f *chunkedFile) open() File {
	return sectionFile{io.NewSectionReader(f, 0, f.file.sizeBytes()), f}
}

type sectionFile struct {
	*io.SectionReader
	io.Closer
}

// onceReader opens its file with the first Read and forgets it at the end: a backup has a reader for every file of a version at once.
type onceReader struct {
	open func() File
	file File
}

// Read implements [io.Reader].
func (r *onceReader) Read(b []byte) (int, error) {
	if r.open != nil {
		r.file, r.open = r.open(), nil
	}
	if r.file == nil {
		return 0, io.EOF
	}
	n, err := r.file.Read(b)
	if errors.Is(err, io.EOF) {
		r.file = nil
	}
	return n, err
}
