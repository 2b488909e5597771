package storage

import (
	"context"
	"io"
	"sync"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/replication/manifest"
)

// packReader reads packs back from disk while a backup writes later ones.
type packReader struct {
	read    func(chunkstore.Name, digest.Checksum) (manifest.File, error)
	running errgroup.Group

	mu    sync.Mutex // guards sound
	sound map[chunkstore.Name]manifest.File
}

// readPacksEarly has the packs read back that are written to own until stop is called.
func readPacksEarly(ctx context.Context, own *Repository) (stop func()) {
	r := &packReader{sound: map[chunkstore.Name]manifest.File{}}
	r.read = func(n chunkstore.Name, sum digest.Checksum) (manifest.File, error) {
		return compareBack(ctx, own.Files, n, sum)
	}
	r.running.SetLimit(readBackAtOnce)
	own.tracked.early.Store(r)
	return func() {
		own.tracked.early.Store(nil)
		r.wait()
	}
}

// compareBack is [readBack] for a file that this process has named: the checksum that it took then stands in for the name.
func compareBack(ctx context.Context, files volumes.Files, n chunkstore.Name, written digest.Checksum) (manifest.File, error) {
	content, size, err := filestore.OpenContent(ctx, files, n)
	if err != nil {
		return manifest.File{}, err
	}
	defer content.Close()
	var stored digest.Checksummer
	root, _, err := manifest.LeafRoot(io.TeeReader(io.NewSectionReader(content, 0, size), &stored))
	if err == nil && stored.Sum() != written {
		err = digest.ErrMismatch
	}
	return manifest.File{Name: n.String(), SizeBytes: size, SHA256: n.ID, LeafRoot: root}, err
}

func (r *packReader) begin(name chunkstore.Name, written digest.Checksum) {
	r.running.Go(func() error {
		f, err := r.read(name, written)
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
