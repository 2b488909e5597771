package importer

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/host/job"
	"dengbei/node/status/message"
)

// pacer reads a source within the hours and the rate of an import, and behind the units' deliveries. It is safe for concurrent use.
type pacer struct {
	t          *task
	anyTime    bool        // only the rate counts
	deliveries func() bool // reports that some are under way
	nextLook   atomic.Int64
}

// An import yields for at most longestYield, and then reads for a second: deliveries that never end slow it down, and do not stop it.
const (
	longestYield = 10 * time.Second
	lookEvery    = 50 * time.Millisecond
)

// await returns when the import may read on.
func (p *pacer) await(ctx context.Context) error {
	if p.anyTime || time.Now().UnixNano() < p.nextLook.Load() {
		return ctx.Err()
	}
	for ctx.Err() == nil && !p.t.current().inHours() {
		p.t.note(func(now *progress) { now.meter.stop() })
		job.Sleep(ctx, time.Second)
	}
	p.t.note(func(now *progress) { now.meter.start() })
	next := lookEvery
	for began := time.Now(); ctx.Err() == nil && p.deliveries(); job.Sleep(ctx, lookEvery) {
		if time.Since(began) > longestYield {
			next = time.Second
			break
		}
		p.t.note(func(now *progress) { now.yieldingAt = time.Now() })
	}
	p.nextLook.Store(time.Now().Add(next).UnixNano())
	return ctx.Err()
}

// fileError is a fault of one file, and not of the source.
type fileError struct {
	path string
	err  error
}

func (e *fileError) Error() string { return e.err.Error() }

func isFileError(err error) bool {
	_, ok := errors.AsType[*fileError](err)
	return ok
}

var errChanged = message.New("imports.file_changed")

func blame(ctx context.Context, path string, err error) error {
	if err == nil || err == io.EOF || ctx.Err() != nil || errors.Is(err, importplan.ErrAway) {
		return err
	}
	return &fileError{path, err}
}

// outcome returns what the fault makes of the file's item.
func (e *fileError) outcome(key importplan.Key) importplan.Outcome {
	switch {
	case errors.Is(e.err, fs.ErrNotExist):
		o := setAside(key, importplan.KindNoFiles, e.path, message.New("imports.file_vanished"))
		o.State = importplan.Missing
		return o
	case errors.Is(e.err, importplan.ErrIrregular):
		return setAside(key, importplan.KindLink, e.path, e.err)
	case errors.Is(e.err, errChanged):
		return setAside(key, importplan.KindBadFile, e.path, e.err)
	}
	return setAside(key, importplan.KindUnreadable, e.path, message.New("imports.file_unreadable").Wrap(e.err))
}

// pacedFile is a file of the source that gives exactly the planned number of bytes, or a [*fileError].
type pacedFile struct {
	ctx   context.Context
	pacer *pacer
	file  *importplan.SourceFile
	path  string
	left  int64
}

func (p *pacer) open(ctx context.Context, source *importplan.Source, planned importplan.File) (*pacedFile, error) {
	if err := p.await(ctx); err != nil {
		return nil, err
	}
	f, err := source.Open(ctx, planned.Path)
	if err != nil {
		return nil, blame(ctx, planned.Path, err)
	}
	if f.Size() != planned.SizeBytes {
		f.Close()
		return nil, &fileError{planned.Path, errChanged}
	}
	return &pacedFile{ctx, p, f, planned.Path, planned.SizeBytes}, nil
}

// read writes a whole file to a hash, and returns its time of modification.
func (p *pacer) read(ctx context.Context, source *importplan.Source, planned importplan.File, hash io.Writer) (time.Time, error) {
	f, err := p.open(ctx, source, planned)
	if err != nil {
		return time.Time{}, err
	}
	defer f.Close()

	buf := readBuffers.Get().(*readBuffer)
	defer readBuffers.Put(buf)
	_, err = io.CopyBuffer(hash, f, buf[:])
	return f.file.ModTime.UTC(), err
}

type readBuffer [1 << 20]byte

var readBuffers = sync.Pool{New: func() any { return new(readBuffer) }}

func (f *pacedFile) Read(b []byte) (int, error) {
	if f.left == 0 {
		return 0, io.EOF
	}
	if err := f.pacer.await(f.ctx); err != nil {
		return 0, err
	}
	if rate := f.pacer.t.current().Limits.GetBytesPerSecond(); rate > 0 { // so that a new rate holds within a second
		b = b[:min(int64(len(b)), rate)]
	}
	n, err := f.file.Read(b)
	if f.left -= int64(n); err == io.EOF && f.left > 0 {
		err = errChanged
	}
	if err := f.pacer.t.limiter.Wait(f.ctx, n); err != nil {
		return n, err
	}
	return n, blame(f.ctx, f.path, err)
}

// Close never fails: nothing was written.
func (f *pacedFile) Close() error {
	_ = f.file.Close()
	return nil
}
