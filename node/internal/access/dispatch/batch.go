package dispatch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"dengbei/chunkstore/digest"
)

// A batch has at most batchFiles and batchBytes.
const batchFiles, batchBytes = 256, 2 * held

// batch is files of one record that are hashed side by side, before their turn to be sent.
type batch struct {
	files     []*comparison
	sizeBytes int64
	room      []byte        // for the contents of its small files
	done      chan struct{} // closed when they are compared
}

// comparison is a file of a batch.
type comparison struct {
	*File
	offset  int64
	content []byte // of a small file
	err     error
}

// weight gives a large file a batch of its own.
func (f *File) weight() int64 {
	if f.SizeBytes > held {
		return batchBytes
	}
	return max(f.SizeBytes, 0)
}

// leaves reports whether the recipient alone compares a file.
func (o Options) leaves(f *File) bool { return o.Stream && !f.SHA256.IsZero() && !f.SM3.IsZero() }

// compareBatch compares the small files that the record can load side by side. The others, and those that differ, are compared one by one.
func (s *sender) compareBatch(r *Record, b *batch) {
	files := b.load(s.ctx, r)
	forSHA256, forSM3 := make([][]byte, len(files)), make([][]byte, len(files))
	for i, c := range files {
		if len(c.Blobs) > 1 && !s.leaves(c.File) {
			forSHA256[i] = c.content
		}
		if !s.SkipSM3 {
			forSM3[i] = c.content
		}
	}
	sha256, sm3 := digest.OfEach(forSHA256), digest.SM3OfEach(forSM3)
	for i, c := range files {
		if len(c.Blobs) == 1 { // it was hashed as a blob
			sha256[i] = c.Blobs[0]
		} else if s.leaves(c.File) {
			sha256[i] = c.SHA256
		}
		if sha256[i] != c.SHA256 || !s.SkipSM3 && sm3[i] != c.SM3 {
			c.content = nil
		}
	}
	for _, c := range b.files {
		if c.err == nil && c.content == nil && (c.SizeBytes <= held || !s.leaves(c.File)) {
			c.err = s.compare(c)
		}
	}
}

// load returns the small files that have a certified SHA-256, each with its content if the record yields all of it.
func (b *batch) load(ctx context.Context, r *Record) (files []*comparison) {
	var blobs []digest.Digest
	for _, c := range b.files {
		if r.Load != nil && c.err == nil && c.SizeBytes <= held && len(c.Blobs) > 0 && !c.SHA256.IsZero() {
			files, blobs = append(files, c), append(blobs, c.Blobs...)
		}
	}
	if len(files) == 0 {
		return nil
	}
	if int64(len(b.room)) < b.sizeBytes {
		b.room = make([]byte, min(2*b.sizeBytes, batchBytes))
	}
	loaded := r.Load(ctx, b.room, blobs)
	for _, c := range files {
		own, size := loaded[:len(c.Blobs)], 0
		for _, blob := range own {
			size += len(blob)
		}
		if int64(size) == c.SizeBytes && !slices.ContainsFunc(own, func(blob []byte) bool { return blob == nil }) {
			c.content = own[0][:size]
		}
		loaded = loaded[len(own):]
	}
	return files
}

// compare reads a file and holds it to what was certified. A small one is in the buffer then.
func (s *sender) compare(f *comparison) error {
	pair := digest.NewPair()
	if s.SkipSM3 && !f.SHA256.IsZero() {
		pair.SkipSM3()
	}
	if f.SizeBytes <= held {
		f.content = make([]byte, 0, f.weight())
	}
	err := f.read(s.ctx, 0, func(b []byte) error {
		if f.SizeBytes <= held {
			f.content = append(f.content, b...)
		}
		_, err := pair.Write(b)
		return err
	})
	if err != nil {
		return err
	}
	sha, sm := pair.Sums()
	for _, x := range [][2]digest.Digest{{f.SHA256, sha}, {f.SM3, sm}} {
		if want, got := x[0], x[1]; !want.IsZero() && !got.IsZero() && got != want {
			return fmt.Errorf("is %s, certified is %s: %w", got, want, digest.ErrMismatch)
		}
	}
	return nil
}

// read is [File.Read] that fails for a content of another size, and writes nothing beyond the size.
func (f *File) read(ctx context.Context, from int64, write func([]byte) error) error {
	end := from
	err := f.Read(ctx, from, func(b []byte) error {
		if end += int64(len(b)); end > f.SizeBytes {
			return io.ErrShortBuffer
		}
		return write(b)
	})
	if (err == nil || errors.Is(err, io.ErrShortBuffer)) && end != f.SizeBytes {
		return fmt.Errorf("has other than its %d bytes: %w", f.SizeBytes, digest.ErrMismatch)
	}
	return err
}
