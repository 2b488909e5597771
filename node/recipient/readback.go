package recipient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
)

// ErrReadBack is returned when the target does not give back what was written to it.
var ErrReadBack = errors.New("the target does not give back what was written")

// ReadBack reads every file again, after [Recipient.Finish], and compares it with the SHA-256 that it had when it arrived; for a payload
// file that is the certified one. read is told of the bytes. Files that differ are removed, so that the next run fetches them again.
// Of files that [Folder.ReadBackEarly] had read in this run, it reports that result.
func (f *Folder) ReadBack(ctx context.Context, read func(n int)) error {
	var first error
	bad, files := 0, uint64(0)
	count := func(name string, err error) error {
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		if bad++; bad == 1 {
			first = fmt.Errorf("%q: %w", name, err)
		}
		_ = durable.RemoveIn(f.dir.root, name) // one that stays fails again
		return nil
	}
	check := func(name string, want digest.Digest) error {
		file, err := f.dir.root.Open(name)
		if err == nil {
			err = errors.Join(ReadBackFile(ctx, file, want, read), file.Close())
		}
		return count(name, err)
	}
	err := f.dir.entries(func(e entry) error {
		if e.Gap != nil {
			return nil
		}
		_, actual, err := f.where(e)
		if err != nil {
			return err
		}
		if strings.HasPrefix(e.Path, payload) {
			files++
		}
		if f.early.takes(e.Path, e.SizeBytes) && files > f.early.adopted {
			read(int(e.SizeBytes))
			return count(actual, f.early.result(actual, e.SizeBytes))
		}
		return check(actual, e.SHA256)
	})
	for name, sum := range f.dir.tags {
		if err == nil {
			err = check(name, sum)
		}
	}
	if err == nil && bad > 0 {
		err = fmt.Errorf("%w, for %d files; try another medium; the first is %w", ErrReadBack, bad, first)
	}
	if err == nil && files != f.Files {
		err = fmt.Errorf("%w: its journal has %d of %d files", ErrReadBack, files, f.Files)
	}
	return err
}

// ReadBackFile compares a file that was synced with its SHA-256, reading from the medium as far as the system allows.
func ReadBackFile(ctx context.Context, f *os.File, want digest.Digest, read func(n int)) error {
	dropCache(f)
	sum := digest.SHA256.New()
	for {
		n, err := io.CopyN(sum, f, 4<<20)
		read(int(n))
		if errors.Is(err, io.EOF) {
			break
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	if got := digest.FromHash(digest.SHA256, sum); got != want {
		return fmt.Errorf("it has %s, want %s: %w", got, want, digest.ErrMismatch)
	}
	return nil
}
