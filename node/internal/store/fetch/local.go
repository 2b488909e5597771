package fetch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/filestore"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// errUnreadable marks a fault of the source, after which another one is tried.
var errUnreadable = errors.New("the source cannot be read")

// How long to wait for another transfer of the same file, and how often to look.
const (
	busyPatience = time.Minute
	busyPause    = 100 * time.Millisecond
)

// Carriers returns the mounted carriers of a repository.
func (f *Fetcher) Carriers(repository string) []carrier.Loaded {
	return slices.DeleteFunc(carrier.FindLoaded(f.CarrierDirs...), func(c carrier.Loaded) bool { return c.Repository != repository })
}

// TakeRegistered stores the config and the keys of a repository, which the registry has. A reader may be fetching them too.
func (f *Fetcher) TakeRegistered(ctx context.Context, r *registrypb.Repository, store *filestore.Store) error {
	req := Request{Store: filestore.RepairingStore{Store: store}}
	for _, known := range r.GetFiles() {
		content := known.GetContent()
		file := manifest.File{Name: known.GetName(), SizeBytes: int64(len(content)), SHA256: digest.Of(content)}
		if _, err := f.takeWhenFree(ctx, r, nil, req, file); err != nil {
			return err
		}
	}
	return nil
}

// takeLocal stores what needs no line, and returns the files that the store still lacks.
func (f *Fetcher) takeLocal(ctx context.Context, r *registrypb.Repository, req Request) (left []manifest.File, _ error) {
	carriers := f.Carriers(r.GetId())
	for _, file := range req.Files {
		here, err := f.takeWhenFree(ctx, r, carriers, req, file)
		if err != nil {
			return nil, err
		}
		if !here {
			left = append(left, file)
		}
	}
	return left, nil
}

// takeWhenFree reports whether the store has a file afterwards. It waits for another transfer of it: the centres may lack what a carrier
// has, and the file would then be taken for lost.
func (f *Fetcher) takeWhenFree(ctx context.Context, r *registrypb.Repository, carriers []carrier.Loaded, req Request, file manifest.File) (bool, error) {
	has := func() (bool, error) {
		size, here, err := req.Store.Has(ctx, file.Name)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return false, fmt.Errorf("%s: %w", file.Name, err)
		}
		return here && size == file.SizeBytes, nil
	}

	for range busyPatience / busyPause {
		if here, err := has(); here || err != nil {
			return here, err
		}

		switch source, err := f.takeOne(ctx, r, carriers, req.Store, file); {
		case errors.Is(err, replication.ErrBusy):
			job.Sleep(ctx, busyPause)
		case errors.Is(err, fs.ErrExist): // the other transfer has just ended
			return has()
		case err != nil, source == "":
			return false, err
		default:
			if req.OnFile != nil {
				req.OnFile(source, file)
			}
			return true, nil
		}
	}
	return false, fmt.Errorf("%s: %w", file.Name, replication.ErrBusy)
}

// takeOne returns where a file has come from, or "".
func (f *Fetcher) takeOne(ctx context.Context, r *registrypb.Repository, carriers []carrier.Loaded, to replication.Store, file manifest.File) (string, error) {
	for _, known := range r.GetFiles() { // the config and the keys
		if known.GetName() == file.Name {
			return "the registry", receive(ctx, to, file, bytes.NewReader(known.GetContent()))
		}
	}

	for _, c := range carriers {
		from, err := c.Open(file.Name)
		if err == nil {
			err = receive(ctx, to, file, from)
			from.Close()
			if !errors.Is(err, errUnreadable) && !errors.Is(err, digest.ErrMismatch) {
				return "carrier " + c.Number, err
			}
		}
		if !errors.Is(err, fs.ErrNotExist) {
			f.Log.Warn("a loaded carrier does not give a file", "number", c.Number, "file", file.Name, "err", err)
		}
	}
	return "", ctx.Err()
}

// receive copies a file into a store, where it counts once it has the registered digest.
func receive(ctx context.Context, to replication.Store, file manifest.File, from io.ReaderAt) error {
	in, err := to.Receive(ctx, file)
	if err != nil {
		return err
	}
	defer in.Close()

	buf := make([]byte, min(file.SizeBytes, 512<<10))
	for in.Offset() < file.SizeBytes {
		piece := buf[:min(int64(len(buf)), file.SizeBytes-in.Offset())]
		if n, err := from.ReadAt(piece, in.Offset()); n < len(piece) {
			return errors.Join(errUnreadable, err, in.Discard())
		}
		if _, err := in.Write(piece); err != nil {
			return err
		}
	}
	return in.Commit(ctx)
}

func (f *Fetcher) readFromCarriers(repository string, d digest.Digest) Document {
	for _, c := range f.Carriers(repository) {
		from, err := c.Open(filestore.DocumentName(d))
		if err != nil {
			continue
		}
		text, err := io.ReadAll(io.LimitReader(from, manifest.MaxDocumentBytes))
		from.Close()

		if err == nil && digest.Of(text) == d {
			return Document{text, "carrier " + c.Number}
		}
	}
	return Document{}
}
