package storage

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore"
	"dengbei/replication/manifest"
)

// packReader reads packs back from disk while a backup writes later ones.
type packReader struct {
	read    func(chunkstore.Name) (manifest.File, error)
	running errgroup.Group

	mu    sync.Mutex // guards sound
	sound map[chunkstore.Name]manifest.File
}

// readPacksEarly has the packs read back that are written to own until stop is called.
func readPacksEarly(ctx context.Context, own *Repository) (stop func()) {
	r := &packReader{sound: map[chunkstore.Name]manifest.File{}}
	r.read = func(n chunkstore.Name) (manifest.File, error) { return readBack(ctx, own.Files, n) }
	r.running.SetLimit(readBackAtOnce)
	own.tracked.early.Store(r)
	return func() {
		own.tracked.early.Store(nil)
		r.wait()
	}
}

func (r *packReader) begin(name chunkstore.Name) {
	r.running.Go(func() error {
		f, err := r.read(name)
		r.mu.Lock()
		defer r.mu.Unlock()
		if err == nil {
			r.sound[name] = f
		}
		return err
	})
}

// wait returns the packs that were read back whole. Any other is read again, which reports its error. r may be nil.
func (r *packReader) wait() map[chunkstore.Name]manifest.File {
	if r == nil {
		return nil
	}
	_ = r.running.Wait()
	return r.sound
}
