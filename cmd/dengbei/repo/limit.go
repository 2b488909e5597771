package repo

import (
	"context"
	"io"
	"sync"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
)

// limited returns files with the rates of --limit-upload and --limit-download.
func (o *opener) limited(files *chunkstore.Files) repository.Files {
	if o.uploadKiB == 0 && o.downloadKiB == 0 {
		return files
	}
	return &limitedFiles{Files: files, up: rate{kib: o.uploadKiB}, down: rate{kib: o.downloadKiB}}
}

// rate spreads transfers over time, whichever goroutines make them.
type rate struct {
	kib uint // per second; 0 is no limit

	mu   sync.Mutex // guards paid
	paid time.Time  // when the bytes so far have had their time
}

// wait returns when n more bytes have had their time.
func (r *rate) wait(ctx context.Context, n int) error {
	if r.kib == 0 {
		return nil
	}
	r.mu.Lock()
	if earliest := time.Now().Add(-100 * time.Millisecond); r.paid.Before(earliest) { // a pause earns a short burst only
		r.paid = earliest
	}
	r.paid = r.paid.Add(time.Duration(float64(n) / 1024 / float64(r.kib) * float64(time.Second)))
	delay := time.Until(r.paid)
	r.mu.Unlock()
	select {
	case <-time.After(delay):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

type limitedFiles struct {
	*chunkstore.Files
	up, down rate
}

// Put implements [repository.Files].
func (f *limitedFiles) Put(ctx context.Context, name chunkstore.Name, r io.Reader) (int64, error) {
	return f.Files.Put(ctx, name, limitedReader{io.NopCloser(r), ctx, &f.up})
}

// Stage implements [repository.Files].
func (f *limitedFiles) Stage(kind chunkstore.Kind) (chunkstore.Staged, error) {
	s, err := f.Files.Stage(kind)
	if err != nil {
		return nil, err
	}
	return limitedStage{s, &f.up}, nil
}

// Open implements [repository.Files].
func (f *limitedFiles) Open(ctx context.Context, name chunkstore.Name) (io.ReadCloser, error) {
	r, err := f.Files.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return limitedReader{r, ctx, &f.down}, nil
}

// ReadRange implements [repository.Files].
func (f *limitedFiles) ReadRange(ctx context.Context, name chunkstore.Name, off int64, buf []byte) error {
	if err := f.down.wait(ctx, len(buf)); err != nil {
		return err
	}
	return f.Files.ReadRange(ctx, name, off, buf)
}

// OpenRanges implements [repository.RangeOpener].
func (f *limitedFiles) OpenRanges(ctx context.Context, name chunkstore.Name) (chunkstore.RangeReader, error) {
	r, err := f.Files.OpenRanges(ctx, name)
	if err != nil {
		return nil, err
	}
	return limitedRanges{r, &f.down}, nil
}

type limitedReader struct {
	io.ReadCloser
	ctx  context.Context
	rate *rate
}

func (r limitedReader) Read(b []byte) (int, error) {
	n, err := r.ReadCloser.Read(b)
	if werr := r.rate.wait(r.ctx, n); werr != nil {
		return n, werr
	}
	return n, err
}

type limitedRanges struct {
	chunkstore.RangeReader
	rate *rate
}

func (r limitedRanges) ReadRange(ctx context.Context, off int64, buf []byte) error {
	if err := r.rate.wait(ctx, len(buf)); err != nil {
		return err
	}
	return r.RangeReader.ReadRange(ctx, off, buf)
}

type limitedStage struct {
	chunkstore.Staged
	rate *rate
}

// Write is not interrupted: an interrupted backup still stores what it has read, for its partial snapshot.
func (s limitedStage) Write(b []byte) (int, error) {
	if err := s.rate.wait(context.Background(), len(b)); err != nil {
		return 0, err
	}
	return s.Staged.Write(b)
}
