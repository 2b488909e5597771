package objectstore

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"slices"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/volumes"
)

const (
	// maxObjectBytes is S3's limit for one PUT, forty times the largest pack.
	maxObjectBytes = 5 << 30
	// maxSmallBytes bounds what is read as a config or a mark.
	maxSmallBytes = 1 << 20
)

// fullCodes are what stores answer when they or a quota are exhausted, beside the status 507.
var fullCodes = []string{"QuotaExceeded", "InsufficientStorageSpace", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded"}

// failure translates the error of a request.
func (b *bucket) failure(ctx context.Context, key string, err error) error {
	switch reply := minio.ToErrorResponse(err); {
	case err == nil:
		return nil
	case ctx != b.ctx && ctx.Err() != nil:
		return ctx.Err()
	case reply.Code == minio.NoSuchKey:
		return fmt.Errorf("%s: %w", key, fs.ErrNotExist)
	case reply.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return fmt.Errorf("%s: %w", key, io.ErrUnexpectedEOF)
	case reply.StatusCode == http.StatusInsufficientStorage || slices.Contains(fullCodes, reply.Code):
		return fmt.Errorf("%s: %w: %v", key, chunkstore.ErrFull, err)
	case reply.Code == "FileImmutable": // Aliyun OSS
		return fmt.Errorf("%s: %w", key, volumes.ErrRetention)
	default:
		return volumes.Unreachable(b.name+"/"+key, err)
	}
}

// fits returns an error unless the bucket takes an object of a size.
func (b *bucket) fits(sizeBytes int64) error {
	if sizeBytes > maxObjectBytes {
		return fmt.Errorf("%d bytes, and an object has at most %d: %w", sizeBytes, int64(maxObjectBytes), chunkstore.ErrSize)
	}
	if used := b.used.Load(); used+sizeBytes > b.capacity {
		return fmt.Errorf("%w: bucket %s has %d bytes, and capacity_bytes allows %d", chunkstore.ErrFull, b.name, used, b.capacity)
	}
	return nil
}

// put stores an object whose SHA-256 is sum.
func (b *bucket) put(ctx context.Context, key string, content io.ReaderAt, sizeBytes int64, sum digest.Digest) error {
	if err := b.fits(sizeBytes); err != nil {
		return err
	}
	checksum := md5.New() // some stores check only this, and buckets with object lock require it
	if _, err := io.Copy(checksum, io.NewSectionReader(content, 0, sizeBytes)); err != nil {
		return err
	}
	// The option turns off the chunked signature, which not every store knows. The request is signed with sum.
	_, err := b.client.PutObject(ctx, b.name, key, io.NewSectionReader(content, 0, sizeBytes), sizeBytes,
		base64.StdEncoding.EncodeToString(checksum.Sum(nil)), sum.Hex(), minio.PutObjectOptions{DisableContentSha256: true})
	if err == nil {
		b.used.Add(sizeBytes)
		b.unreadable.Delete(key)
	}
	return b.failure(ctx, key, err)
}

func (b *bucket) putBytes(ctx context.Context, key string, content []byte) error {
	return b.put(ctx, key, bytes.NewReader(content), int64(len(content)), digest.Of(content))
}

func (b *bucket) get(ctx context.Context, key string) (io.ReadCloser, error) {
	return b.download(ctx, key, 0, 0)
}

func (b *bucket) getSmall(ctx context.Context, key string) ([]byte, error) {
	content, err := b.get(ctx, key)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	text, err := io.ReadAll(io.LimitReader(content, maxSmallBytes+1))
	if err == nil && len(text) > maxSmallBytes {
		err = fmt.Errorf("%s is longer than %d bytes: %w", key, maxSmallBytes, chunkstore.ErrSize)
	}
	return text, err
}

func (b *bucket) getRange(ctx context.Context, key string, off int64, buf []byte) error {
	switch {
	case off < 0:
		return fmt.Errorf("read %s at %d: %w", key, off, fs.ErrInvalid)
	case off > math.MaxInt64-int64(len(buf)):
		return fmt.Errorf("read %s at %d: %w", key, off, io.ErrUnexpectedEOF)
	case len(buf) == 0:
		_, err := b.stat(ctx, key)
		return err
	}
	content, err := b.download(ctx, key, off, off+int64(len(buf)))
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = io.ReadFull(content, buf)
	return err
}

func (b *bucket) stat(ctx context.Context, key string) (sizeBytes int64, err error) {
	for d := (download{ctx: ctx, bucket: b, key: key}); ; {
		info, err := b.client.StatObject(ctx, b.name, key, minio.StatObjectOptions{})
		if err == nil {
			return info.Size, nil
		}
		if err := d.failed(err); err != nil {
			return 0, err
		}
	}
}

// versioned reports whether the bucket keeps or has kept versions. It asks every time: versioning can be turned on at any moment.
func (b *bucket) versioned(ctx context.Context) (bool, error) {
	versioning, err := b.client.GetBucketVersioning(ctx, b.name)
	if minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented {
		return false, nil
	}
	if err != nil && ctx.Err() == nil {
		return false, volumes.Unreachable("versioning of bucket "+b.name, err)
	}
	return versioning.Status != "", b.failure(ctx, "", err)
}
