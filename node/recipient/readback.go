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

var errChanged = fmt.Errorf("it has other bytes than were written: %w", digest.ErrMismatch)

// ReadBack reads every file again, after [Recipient.Finish], and compares it with the SHA-256 that it had when it arrived; for a payload
// file that is the certified one. read is told of the bytes. Files that differ are removed, so that the next run fetches them again.
// Of files that [Folder.ReadBackEarly] had read in this run, it reports that result.
func (f *Folder) ReadBack(ctx context.Context, read func(n int)) error {
	var first error
	bad, entries, files := 0, 0, uint64(0)
	count := func(name string, err error) error {
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		if durable.IsInUse(err) { // which says nothing about the medium
			return err
		}
		if bad++; bad == 1 {
			first = fmt.Errorf("%q: %w", name, err)
		}
		_ = durable.RemoveIn(f.dir.root, name) // one that stays fails again
		return nil
	}
	check := func(name string, want digest.Digest) error {
		file, err := durable.OpenWhenFree(f.dir.root.OpenFile, name, os.O_RDONLY, 0)
		if err == nil {
			err = errors.Join(ReadBackFile(ctx, file, want, read), file.Close())
		}
		return count(name, err)
	}
	named := &statter{root: f.dir.root}
	defer named.close()
	err := f.dir.entries(func(e entry) error {
		if entries++; e.Gap != nil {
			return nil
		}
		_, actual, err := f.where(e)
		if err != nil {
			return err
		}
		if strings.HasPrefix(e.Path, payload) {
			files++
		}
		if f.early == nil || entries <= f.early.adopted {
			return check(actual, e.SHA256)
		}
		read(int(e.SizeBytes))
		return count(actual, f.early.result(named, actual, e.SizeBytes))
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
	sum := digest.SHA256.New()
	if err := readMedium(ctx, f, sum, read); err != nil {
		return err
	}
	if got := digest.FromHash(digest.SHA256, sum); got != want {
		return fmt.Errorf("it has %s, want %s: %w", got, want, digest.ErrMismatch)
	}
	return nil
}

// ReadBackChecksum is [ReadBackFile] for a file that this process has written, from bytes that it has compared with their digests.
func ReadBackChecksum(ctx context.Context, f *os.File, want digest.Checksum, read func(n int)) error {
	var sum digest.Checksummer
	if err := readMedium(ctx, f, &sum, read); err != nil || sum.Sum() == want {
		return err
	}
	return errChanged
}

func readMedium(ctx context.Context, f *os.File, to io.Writer, read func(n int)) error {
	dropCache(f)
	for {
		n, err := io.CopyN(to, f, 4<<20)
		read(int(n))
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
}
