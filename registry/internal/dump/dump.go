// Package dump tells whether a database dump is whole. A program that fails half-way ends its output too, and a compressor behind it
// ends its own properly, so only the dump's own structure shows that.
//
// It does not tell whether a dump loads, and cannot miss one of several that has written nothing at all.
package dump

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"dengbei/registry/internal/unpack"
)

// End is what a file shows of how its writer has ended. A higher one is worse.
type End int

// The results of [Check].
const (
	None      End = iota // not recognised as a dump
	Tableless            // it has its closing marks and no table, as an empty database gives, or mysqldump --force after an error
	Whole                // each dump in it has the end that its beginning announces
	Unchecked            // it has no closing mark or cannot be read here, and nothing suggests that it has broken off
	Failed               // it has its closing marks, and an error message of its program
	Unknown              // it may have broken off
	Cut                  // a dump in it has broken off
)

// File is what [Check] reads.
type File struct {
	Name      string
	SizeBytes int64
	Content   io.Reader // ZIP, 7z, RAR and xz need an [io.ReaderAt] too, or the name of a dump
	Alone     bool      // nothing else has come with it
	Piped     bool      // nobody has seen its writer's exit status, so a dump without a closing mark is [Unknown]

	Directories *Directories // if not nil, gets what the file adds to a dump of several files
}

// headBytes is how much of its beginning shows a dump. It holds the settings that a dump saves.
const headBytes = 4 << 10

// Check reads a dump to its end, and of another file that is not piped only the beginning. What takes more than half of the time that
// ctx has left counts as without a closing mark. An error is that of ctx or of the content.
func Check(ctx context.Context, f File) (End, error) {
	c := &check{File: f, ctx: ctx}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		c.ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}

	end, err := c.file()
	if c.failed != nil || ctx.Err() != nil {
		return Unknown, errors.Join(c.failed, ctx.Err())
	}
	return c.result(end, err), nil
}

// IsText reports whether a file begins like a dump in SQL.
func IsText(content io.Reader) bool {
	head, _ := io.ReadAll(io.LimitReader(content, headBytes)) // what cannot be read is none
	return statement.Match(head) || generated.Match(head)
}

// result takes in the error with which the reading has ended.
func (c *check) result(end End, err error) End {
	switch {
	case err == nil:
		return max(end, c.ofMembers)
	case !c.isDump && !c.Piped && !IsName(c.Name): // the inspection of formats reports a damaged archive
		return c.ofMembers
	case errors.Is(err, io.ErrUnexpectedEOF):
		return Cut
	case errors.Is(err, unpack.ErrUnsupported), errors.Is(err, unpack.ErrLimit), errors.Is(err, context.DeadlineExceeded):
		return max(c.unmarked(), c.ofMembers)
	}
	return Unknown
}

// check is one run of [Check]. It reads the content itself, to tell a failing disk from a damaged file.
type check struct {
	File
	ctx    context.Context
	failed error // of reading the content
	isDump bool  // by what has been read

	depth     int // of the archives around it
	ofMembers End // the worst of the files in it
}

func (c *check) Read(b []byte) (int, error) { return c.note(c.Content.Read(b)) }

func (c *check) ReadAt(b []byte, offset int64) (int, error) {
	at, ok := c.Content.(io.ReaderAt)
	if !ok || offset < 0 {
		return 0, errors.ErrUnsupported
	}
	return c.note(at.ReadAt(b, offset))
}

func (c *check) note(n int, err error) (int, error) {
	if err != nil && err != io.EOF {
		c.failed = err
	}
	return n, err
}

// unmarked is the result for a dump that would look the same if it had broken off.
func (c *check) unmarked() End {
	if c.Piped {
		return Unknown
	}
	return Unchecked
}

// plain judges what is not compressed.
func (c *check) plain(from io.Reader) (End, error) {
	in := c.buffered(from)
	if c.Directories != nil && inDirectory(c.Name) && !standsAlone(c.Name, in) {
		return None, c.Directories.add(c, in)
	}
	if _, err := in.Peek(1); err == io.EOF && (c.Piped || c.SizeBytes > 0 && (c.Alone || IsName(c.Name))) {
		return Cut, nil
	}

	end := None
	for startsCustom(in) {
		c.isDump, end = true, Whole
		if err := readCustom(in); errors.Is(err, errDialect) {
			return c.unmarked(), nil
		} else if err != nil {
			return Unknown, err
		}
	}

	head, _ := in.Peek(headBytes) // an error comes again
	isForeign := len(head) > 0 && (opaqueName.MatchString(c.Name) || foreignDump.Match(head))
	if cut, err := isCutDataFile(c.Name, in); err != nil {
		return None, err
	} else if cut {
		return Cut, nil
	}

	rest, err := c.text(in)
	switch end = max(end, rest); {
	case end <= Unchecked && !c.Piped && !IsName(c.Name) && isNote(c.Name, c.SizeBytes): // it may quote a dump
		end = None
	case end == None && IsName(c.Name):
		end = c.unmarked()
	case end == None && isForeign:
		end = Unchecked
	}
	return end, err
}

func (c *check) buffered(from io.Reader) *bufio.Reader {
	return bufio.NewReaderSize(&stickyReader{ctx: c.ctx, from: from}, int(min(max(c.SizeBytes, headBytes), 64<<10)))
}

// stickyReader ends with its context, and repeats its first error, which [bufio.Reader.Peek] would use up.
type stickyReader struct {
	ctx  context.Context
	from io.Reader
	err  error
}

func (r *stickyReader) Read(b []byte) (n int, _ error) {
	if r.err == nil {
		r.err = r.ctx.Err()
	}
	if r.err == nil {
		n, r.err = r.from.Read(b)
	}
	return n, r.err
}

func hasPrefix(b []byte, prefixes ...string) bool {
	for _, p := range prefixes {
		if bytes.HasPrefix(b, []byte(p)) {
			return true
		}
	}
	return false
}
