package fournature

import (
	"bytes"
	"context"
	"io"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/inspection/structure"
)

// Endings of files that sign or date the one beside them whose name they lengthen.
const (
	endingSignature = ".p7s"
	endingReply     = ".tsr" // a time-stamp in the reply that brought it
	endingStamp     = ".tst"
)

// besides matches such files with those that they are over, as files go by in the order of their paths.
type besides struct {
	before []original // those whose whole path the last one began with, and itself
}

// original is a file that one beside it may be over.
type original struct {
	path  string
	known map[string][]byte // digests that somebody has
	open  func() (io.ReadCloser, error)
}

// look checks a file against the one before it that it is over, if it signs or dates one.
func (b *besides) look(ctx context.Context, f original, roots *smx509.CertPool) []problem {
	for len(b.before) > 0 && !strings.HasPrefix(f.path, b.before[len(b.before)-1].path) {
		b.before = b.before[:len(b.before)-1]
	}
	defer func() { b.before = append(b.before, f) }()
	ending := strings.ToLower(path.Ext(f.path))
	code := structure.StampUnread
	switch ending {
	case endingSignature:
		code = structure.SignatureUnread
	case endingReply, endingStamp:
	default:
		return nil
	}
	unread := func(why string) []problem {
		return []problem{problemOf(structure.Remark{Code: code, Params: map[string]string{"problem": why}})}
	}
	over := strings.TrimSuffix(f.path, path.Ext(f.path))
	at := slices.IndexFunc(b.before, func(o original) bool { return o.path == over })
	if at < 0 {
		return unread("no file lies beside it that has its name without " + ending)
	}
	of := b.before[at]
	ctx, cancel := context.WithTimeout(ctx, structure.Patience)
	defer cancel()
	var value bytes.Buffer
	if err := f.pour(ctx, &value, structure.MaxDetachedBytes+1); err != nil {
		return unread("its content cannot be read again")
	}
	if value.Len() > structure.MaxDetachedBytes {
		return unread("it is larger than any program makes it")
	}
	d := structure.Detached{Value: value.Bytes(), Over: path.Base(over), Known: of.known, Roots: roots,
		Read: func(to io.Writer) error { return of.pour(ctx, to, math.MaxInt64) }}
	var found []problem
	for _, remark := range d.Look(code == structure.StampUnread) {
		found = append(found, problemOf(remark))
	}
	return found
}

// recogniseProof reports a time-stamp, which PRONOM does not list, and a signature, which it knows in DER only.
func recogniseProof(name string, c *capture) (format FileFormat, ok bool) {
	defer func() {
		if recover() != nil { // a parser that trips over hostile bytes has recognised nothing
			format, ok = FileFormat{}, false
		}
	}()
	if c.size > structure.MaxDetachedBytes {
		return FileFormat{}, false
	}
	switch strings.ToLower(path.Ext(name)) {
	case endingSignature:
		return FileFormat{Registry: "pronom", ID: "fmt/670", Name: "PKCS #7 Cryptographic Message File", Basis: "signed data with a signature"}, structure.IsSignature(c.head)
	case endingReply, endingStamp:
		return FileFormat{Registry: "dengbei", ID: "rfc3161", Name: "Time-stamp (RFC 3161)", Basis: "signed data that holds a time-stamp"}, structure.IsStamp(c.head)
	default:
		return FileFormat{}, false
	}
}

// pour writes the file, or so much of it, until ctx ends.
func (o *original) pour(ctx context.Context, to io.Writer, most int64) error {
	f, err := o.open()
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(to, io.LimitReader(untilDone{ctx, f}, most))
	return err
}

// untilDone reads until its context ends.
type untilDone struct {
	ctx context.Context
	in  io.Reader
}

func (u untilDone) Read(b []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.in.Read(b)
}

// beside looks at signatures and time-stamps in files of their own, once there are digests of all files.
func (in *inspection) beside(ctx context.Context) error {
	var files besides
	for i := range in.seen {
		e := &in.seen[i]
		if in.looking.Err() != nil {
			return ctx.Err()
		}
		if i > 0 && in.seen[i-1].record != e.record {
			files = besides{}
		}
		if e.missing {
			continue
		}
		e.problems = files.look(in.looking, original{
			path: e.file.Path, known: map[string][]byte{"sha256": e.sha256.Bytes(), "sm3": e.sm3.Bytes()},
			open: func() (io.ReadCloser, error) { return in.p.Open(e.record, e.file.Path) },
		}, in.opt.Roots)
		in.note(e)
	}
	return ctx.Err()
}
