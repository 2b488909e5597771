package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/volumes"
)

// errUnreadable is returned for an object that a working store cannot read. Stores check their own checksums, so rot shows as a server
// error or as a reply that breaks off, and seldom as wrong bytes.
var errUnreadable = fmt.Errorf("the store cannot read this object: %w", digest.ErrMismatch)

const (
	// damageFailures is how often a read has to fail at the same byte before the object counts as damaged.
	damageFailures = 3
	// maxFailures bounds the requests of one download.
	maxFailures = 12
)

// download reads an object, and resumes where a reply breaks off. A broken connection never reads as a short object.
type download struct {
	ctx      context.Context
	bucket   *bucket
	key      string
	off, end int64 // end is 0 for the whole object
	body     io.ReadCloser
	err      error // that has ended it

	failures, failuresHere int // in all, and at off
}

func (b *bucket) download(ctx context.Context, key string, off, end int64) (io.ReadCloser, error) {
	d := &download{ctx: ctx, bucket: b, key: key, off: off, end: end}
	if err := d.request(); err != nil {
		return nil, err
	}
	return d, nil
}

func (d *download) request() error {
	var options minio.GetObjectOptions
	if d.end > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", d.off, d.end-1))
	} else if d.failures > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", d.off))
	}
	body, info, header, err := d.bucket.client.GetObject(d.ctx, d.bucket.name, d.key, options)
	switch {
	case err != nil:
		if err := d.failed(err); err != nil {
			return err
		}
		return d.request()
	case info.Size >= 0 && info.Size < d.end-d.off:
		err = fmt.Errorf("read %s at %d: %w", d.key, d.off, io.ErrUnexpectedEOF)
	case d.off > 0 && header.Get("Content-Range") == "":
		err = d.rangeIgnored()
	}
	if d.body = body; err != nil {
		body.Close()
	}
	return err
}

// rangeIgnored says why the whole object came in place of a range. Aliyun OSS answers so if the range ends beyond the object.
func (d *download) rangeIgnored() error {
	size, err := d.bucket.stat(d.ctx, d.key)
	if err != nil {
		return err
	}
	if size < d.end {
		return fmt.Errorf("read %s at %d: %w", d.key, d.off, io.ErrUnexpectedEOF)
	}
	return volumes.Unreachable(d.key, errors.New("the store does not serve ranges"))
}

// failed returns nil if a failed read is to be repeated. It blames the object only if the store serves the volume's mark after each failure.
func (d *download) failed(err error) error {
	b, reply := d.bucket, minio.ToErrorResponse(err)
	suspect := err == io.ErrUnexpectedEOF || reply.StatusCode == http.StatusInternalServerError || reply.Code == "SlowDownRead" // MinIO's "unreadable"
	if d.failures++; !suspect || d.failures == maxFailures || d.key == b.prefix+volumes.MarkName {
		return b.failure(d.ctx, d.key, err)
	}
	if _, down := b.ReadMark(d.ctx); down != nil {
		return b.failure(d.ctx, d.key, err)
	}
	if d.failuresHere++; d.failuresHere == damageFailures {
		return fmt.Errorf("%s at byte %d: %w: %v", d.key, d.off, errUnreadable, err)
	}
	return nil
}

func (d *download) Read(p []byte) (n int, err error) {
	if d.err == nil {
		d.err = d.bucket.failure(d.ctx, d.key, d.ctx.Err())
	}
	for d.err == nil && n == 0 {
		if n, err = d.body.Read(p); n > 0 {
			d.off, d.failuresHere = d.off+int64(n), 0
		}
		if err == nil || err == io.EOF && d.off >= d.end {
			return n, err
		}
		d.body.Close()
		if d.err = d.failed(err); d.err == nil {
			d.err = d.request()
		}
	}
	return n, d.err
}

func (d *download) Close() error { return d.body.Close() }
