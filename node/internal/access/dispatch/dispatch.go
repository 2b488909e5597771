// Package dispatch gives the files of restored records out: in one order, from any place on, and none before it is known to be the one that
// was certified, unless [Options.Stream] is set. It knows no repository and no network.
package dispatch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"dengbei/chunkstore/digest"
)

// ErrPlace is returned for a place that the records do not have.
var ErrPlace = errors.New("the recipient names a place that is not among what is restored: begin anew")

// ErrBroken is returned when a file that had begun could not be read to its end. What the recipient has of it is right as far as it goes.
var ErrBroken = errors.New("a file could not be read to its end")

// File is one file of a record.
type File struct {
	Path       string // in the record's bag, slash separated
	SizeBytes  int64
	Mode       uint32
	ModifiedAt int64 // milliseconds since 1970-01-01 UTC

	// SHA256 and SM3 are what was certified. A zero one was not: nothing is held to it.
	SHA256, SM3 digest.Digest

	// Read gives write the content from an offset on, piece by piece, and returns write's error as it is. It may be called twice, and gives the
	// same bytes each time or an error.
	Read func(ctx context.Context, from int64, write func([]byte) error) error

	// Blobs are the SHA-256 of the pieces in which the content is stored, for [Record.Load]. They may be left out.
	Blobs []digest.Digest

	// Err says why there is nothing to read. The file is passed over, and named.
	Err error
}

// Record is a record on its way out. The files come in the same order each time; an error says why those that are left cannot be named.
type Record struct {
	Number string
	Files  iter.Seq2[*File, error]

	// Load, if set, returns the contents of the blobs of many files, each checked against its SHA-256, or nil for one that [File.Read] has to
	// read. They lie one behind the other in room.
	Load func(ctx context.Context, room []byte, blobs []digest.Digest) [][]byte
}

// Place is what a recipient had last, and how many bytes of the next file. The zero Place is the beginning.
type Place struct {
	Number string
	Path   string // empty: the whole record was passed over
	Offset int64
}

// Recipient is who gets the files. Any error ends the work and is returned as it is.
type Recipient interface {
	// File begins a file, whose bytes from offset on follow.
	File(number string, f *File, offset int64) error
	Data(b []byte) error
	// Missing stands for a file, or with an empty path for the record or what is left of it. With [Options.Stream] the file may have begun.
	Missing(number, path string, why error) error
}

// Tally is what was given out.
type Tally struct {
	Files   uint64
	Missing uint64
	First   error // why the first that is missing is
}

// held is up to which size a file is kept in memory while it is compared. A larger one is read twice.
const held = 8 << 20

// Send gives records out to a recipient that has everything up to a place.
func Send(ctx context.Context, records iter.Seq2[*Record, error], behind Place, to Recipient) (Tally, error) {
	return Options{}.Send(ctx, records, behind, to)
}

// Options tune [Options.Send].
type Options struct {
	// Ahead is how many batches of files, of up to 16 MiB each, are read and compared while an earlier one is sent. Above 0, calls of
	// [File.Read] and [Record.Load] are concurrent.
	Ahead int
	// SkipSM3 leaves the SM3 to the recipient, for files that have a certified SHA-256.
	SkipSM3 bool
	// Stream is for a recipient that compares both digests and can discard a file. It spares the SHA-256 of a file whose blobs were
	// checked, and a file above 8 MiB is read only once.
	Stream bool
}

// Send is [Send] with options.
func (o Options) Send(ctx context.Context, records iter.Seq2[*Record, error], behind Place, to Recipient) (Tally, error) {
	ctx, cancel := context.WithCancel(ctx)
	s := sender{Options: o, ctx: ctx, to: to, behind: behind}
	defer func() {
		cancel()
		for _, b := range s.queue {
			<-b.done
		}
	}()
	for r, err := range records {
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			err = s.record(r)
		}
		if err != nil {
			return s.tally, err
		}
	}
	if s.behind != (Place{}) {
		return s.tally, ErrPlace
	}
	return s.tally, nil
}

type sender struct {
	Options
	ctx    context.Context //nolint:containedctx // it lives for one call
	to     Recipient
	behind Place // zero once it was passed
	tally  Tally
	next   batch    // that is being filled
	queue  []*batch // oldest first
	spare  []byte
}

// enqueue adds a file to the next batch, and sends earlier ones if that is full.
func (s *sender) enqueue(r *Record, f *File) error {
	c := &comparison{File: f, offset: s.behind.Offset, err: f.Err}
	s.behind = Place{}
	if len(s.next.files) == batchFiles || s.next.sizeBytes+c.weight() > batchBytes {
		if err := s.drain(r, s.Ahead); err != nil {
			return err
		}
	}
	s.next.files, s.next.sizeBytes = append(s.next.files, c), s.next.sizeBytes+c.weight()
	return nil
}

// drain begins to compare the next batch, and sends batches until the queue has at most keep.
func (s *sender) drain(r *Record, keep int) error {
	if len(s.next.files) > 0 {
		b := new(s.next)
		b.room, b.done = s.spare, make(chan struct{})
		s.next, s.spare, s.queue = batch{}, nil, append(s.queue, b)
		go func() {
			defer close(b.done)
			s.compareBatch(r, b)
		}()
	}
	for len(s.queue) > max(keep, 0) {
		b := s.queue[0]
		<-b.done
		s.queue, s.spare = slices.Delete(s.queue, 0, 1), b.room
		for _, c := range b.files {
			if err := s.file(r.Number, c); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *sender) record(r *Record) error {
	if s.behind.Number != "" && s.behind.Number != r.Number {
		return nil
	}
	if s.behind.Number != "" && s.behind.Path == "" {
		s.behind = Place{Offset: s.behind.Offset}
		return nil
	}
	for f, err := range r.Files {
		if cerr := s.ctx.Err(); cerr != nil {
			return cerr
		}
		if err != nil {
			if err := s.drain(r, 0); err != nil {
				return err
			}
			s.behind = Place{}
			return s.missing(r.Number, "", err)
		}
		if s.behind.Number != "" {
			if f.Path == s.behind.Path {
				s.behind = Place{Offset: s.behind.Offset}
			}
			continue
		}
		if err := s.enqueue(r, f); err != nil {
			return err
		}
	}
	if s.behind.Number != "" {
		return fmt.Errorf("%s of record %s: %w", s.behind.Path, r.Number, ErrPlace)
	}
	return s.drain(r, 0)
}

func (s *sender) missing(number, path string, why error) error {
	s.tally.Missing++
	if s.tally.First == nil {
		s.tally.First = why
	}
	return s.to.Missing(number, path, why)
}

func (s *sender) file(number string, c *comparison) error {
	f, offset, err := c.File, c.offset, c.err
	if f.Err != nil {
		return s.missing(number, f.Path, f.Err)
	}
	if offset > f.SizeBytes {
		return fmt.Errorf("%d bytes of %s, which has %d: %w", offset, f.Path, f.SizeBytes, ErrPlace)
	}
	if s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	if err != nil {
		return s.missing(number, f.Path, err)
	}
	if err := s.to.File(number, f, offset); err != nil {
		return err
	}
	s.tally.Files++
	if f.SizeBytes <= held {
		if offset == f.SizeBytes {
			return nil
		}
		return s.to.Data(c.content[offset:])
	}
	var refused error
	err = f.read(s.ctx, offset, func(b []byte) error {
		refused = s.to.Data(b)
		return refused
	})
	switch {
	case err == nil || refused != nil || s.ctx.Err() != nil:
		return err
	case s.leaves(f):
		s.tally.Files--
		return s.missing(number, f.Path, err)
	}
	return fmt.Errorf("%s of record %s: %w: %w", f.Path, number, ErrBroken, err)
}
