package intake

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
)

// Files between these sizes have their SHA-256 compared as they arrive and their SM3 as they are read back, eight at a time. Smaller ones would
// gain nothing, and a larger one would be hashed alone.
const minBatchedBytes, maxBatchedBytes = 64 << 10, 32 << 20

const readBackBatch = 8

// batched reports whether a file's SM3 is left to the read-back. That of an announced submission may come weeks later.
func (in *Incoming) batched(f *File) bool {
	return !in.continues && f.SizeBytes >= minBatchedBytes && f.SizeBytes <= maxBatchedBytes
}

// readBackEarly reads synced files back while later ones arrive, once they fill a batch.
func (in *Incoming) readBackEarly(record, file int) {
	var batch [][2]int
	in.mu.Lock()
	if in.unread = append(in.unread, [2]int{record, file}); len(in.unread) == readBackBatch {
		batch, in.unread = in.unread, nil
	}
	in.mu.Unlock()
	if in.ctx.Err() != nil {
		return
	}
	sums, _ := digest.SM3Each(len(batch), func(i int) (io.ReadCloser, error) {
		return in.part.Open(payloadPath(batch[i][0], in.fileAt(batch[i]).Path))
	})
	in.mu.Lock()
	defer in.mu.Unlock()
	for i, at := range batch {
		in.readEarly[at] = sums[i] == in.fileAt(at).SM3 // else Commit reads it again, and names the cause
	}
}

func (in *Incoming) fileAt(at [2]int) *File { return &in.sub.Records[at[0]].Files[at[1]] }

// readBack hashes every file as it is on disk, unless that was done early. No sync is running.
func (in *Incoming) readBack(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(4)
	for i := range in.sub.Records {
		for j := range in.sub.Records[i].Files {
			if gctx.Err() != nil {
				break
			}
			if in.readEarly[[2]int{i, j}] {
				continue
			}
			g.Go(func() error {
				if err := in.slot(gctx); err != nil {
					return err
				}
				defer func() { <-in.q.slots }()
				err := in.check(gctx, i, &in.sub.Records[i].Files[j])
				if err != nil && in.continues && gctx.Err() == nil {
					return in.lose(i, j, err)
				}
				return err
			})
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return in.giveUpLost()
}

func (in *Incoming) check(ctx context.Context, record int, f *File) error {
	h, err := in.part.Open(payloadPath(record, f.Path))
	if err != nil {
		return fmt.Errorf("read back %q: %w", f.Path, err)
	}
	defer h.Close()
	pair := digest.NewPair()
	if !in.batched(f) {
		pair.SkipSM3() // it was compared on the way in
	}
	_, err = copyContext(ctx, pair, io.LimitReader(h, f.SizeBytes+1))
	if err != nil {
		return fmt.Errorf("read back %q: %w", f.Path, err)
	}
	if sha, _ := pair.Sums(); sha != f.SHA256 {
		return fmt.Errorf("read back %q: the disk returned other bytes than were written, check it: %w", f.Path, digest.ErrMismatch)
	}
	return compare(f, pair)
}
