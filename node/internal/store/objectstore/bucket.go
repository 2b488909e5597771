package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/internal/store/volumes"
	"dengbei/replication/manifest"
)

// ownerName is the mark that [chunkstore.MarkOwned] writes. A repository exists from the moment it has one.
const ownerName = "node-repository.json"

// bucketSheet stands before the restore sheet, which begins by copying a directory.
const bucketSheet = `在对象存储中：设置 AWS_ACCESS_KEY_ID 和 AWS_SECRET_ACCESS_KEY，以 s3:https://主机/存储桶/本目录 作为 COPY，从第 3 步开始。
In an object store: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, use s3:https://HOST/BUCKET/THIS-DIRECTORY as COPY, and begin at step 3.

`

// bucket is a [volumes.Backend] below a prefix of a bucket.
type bucket struct {
	ctx      context.Context // of requests whose callers have none
	client   *minio.Core
	name     string
	prefix   string // empty, or with a slash at its end
	location string
	spool    string
	capacity int64
	used     atomic.Int64
	byMarker atomic.Bool // continuation tokens have failed, and markers have worked

	configs sync.Mutex // held while a config is compared and stored; the node is the only writer

	unreadable sync.Map // keys of quarantined objects that could not be copied: they count as missing until they are overwritten
}

// Open is a [volumes.OpenBucket].
func Open(ctx context.Context, v config.Volume, spool string, usedBytes int64) (volumes.Backend, error) {
	client, transport, err := newClient(v)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, transport.CloseIdleConnections)
	b := &bucket{
		ctx: ctx, client: client, name: v.Bucket, prefix: strings.TrimPrefix(strings.Trim(v.Prefix, "/")+"/", "/"), location: v.Location(),
		spool: spool, capacity: v.CapacityBytes,
	}
	b.used.Store(usedBytes)
	return b, nil
}

func (b *bucket) ReadMark(ctx context.Context) ([]byte, error) {
	return b.getSmall(ctx, b.prefix+volumes.MarkName)
}

// WriteMark first tries the store, so that a fault or a missing permission shows now and not at the first restore or disposal.
func (b *bucket) WriteMark(ctx context.Context, mark []byte) error {
	if err := b.TryWrite(ctx); err != nil {
		return err
	}
	if err := b.tryStore(ctx); err != nil {
		return err
	}
	return b.putBytes(ctx, b.prefix+volumes.MarkName, mark)
}

func (b *bucket) TryWrite(ctx context.Context) error {
	trial := b.prefix + volumes.MarkName + ".trial"
	days, err := b.LockDays(ctx)
	if days > 0 { // an object would have to stay
		err = b.hide(ctx, trial)
	} else if err == nil {
		err = b.putBytes(ctx, trial, []byte(trial))
	}
	if err != nil {
		return err
	}
	return b.remove(ctx, trial, false)
}

func (b *bucket) files(o chunkstore.Owner) *files {
	return &files{bucket: b, root: b.prefix + volumes.Path(o) + "/", dir: b.location + "/" + volumes.Path(o), spool: filepath.Join(b.spool, o.Repository)}
}

func (b *bucket) Open(ctx context.Context, o chunkstore.Owner, create bool) (volumes.Files, error) {
	f := b.files(o)
	_, err := b.stat(ctx, f.root+ownerName)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = b.stat(ctx, f.root+"config"); errors.Is(err, fs.ErrNotExist) && create {
			err = f.describe(ctx, o)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("open %s: %w", f.dir, chunkstore.ErrNotRepository)
	}
	if err != nil && !errors.Is(err, errUnreadable) {
		return nil, err
	}
	return f, nil
}

// describe stores the restore sheet and the owner's mark.
func (f *files) describe(ctx context.Context, o chunkstore.Owner) error {
	if err := errors.Join(os.MkdirAll(f.spool, 0o700), chunkstore.MarkOwned(f.spool, o)); err != nil {
		return err
	}
	mark, err := os.ReadFile(filepath.Join(f.spool, ownerName))
	if err == nil {
		err = f.bucket.putBytes(ctx, f.root+"README.txt", append([]byte(bucketSheet), chunkstore.Sheet()...))
	}
	if err != nil {
		return err
	}
	return f.bucket.putBytes(ctx, f.root+ownerName, mark)
}

func (b *bucket) Remove(ctx context.Context, o chunkstore.Owner) error {
	f := b.files(o)
	var locks volumes.Locks
	if err := locks.Add(b.remove(ctx, f.root+"config", false)); err != nil {
		return err
	}
	// The mark goes last: while it is there, an erasure still finds the files.
	for _, prefix := range []string{"data/", "index/", "snapshots/", damagedPrefix, ""} {
		if prefix == "" && locks.Longest != nil {
			break
		}
		if err := locks.Add(b.remove(ctx, f.root+prefix, true)); err != nil {
			return err
		}
	}
	return locks.Result(errors.Join(b.sweepTrial(ctx), os.RemoveAll(f.spool)))
}

func (b *bucket) List(ctx context.Context) (all []volumes.Found, err error) {
	for _, dir := range []string{volumes.OwnDir, volumes.HeldDir} {
		for object, err := range b.list(ctx, minio.ListObjectsOptions{Prefix: b.prefix + dir + "/"}) {
			if err != nil {
				return nil, err
			}
			id := path.Base(object.Key)
			if object.Key != b.prefix+dir+"/"+id+"/" || manifest.CheckRepository(id) != nil {
				continue
			}
			_, err := b.stat(ctx, object.Key+"config")
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			all = append(all, volumes.Found{Owner: volumes.OwnerOf(id, dir == volumes.HeldDir), HasConfig: err == nil})
		}
	}
	return all, nil
}

func (b *bucket) Space(string) (volumes.Space, error) {
	used := max(b.used.Load(), 0)
	return volumes.Space{FreeBytes: max(b.capacity-used, 0), UsedBytes: used}, nil
}

// Recount lists the volume. What is written meanwhile may count twice until the next time.
func (b *bucket) Recount(ctx context.Context) error {
	versioned, err := b.versioned(ctx)
	if err != nil {
		return err
	}
	before, total := b.used.Load(), int64(0)
	for _, dir := range []string{volumes.OwnDir, volumes.HeldDir} {
		for object, err := range b.list(ctx, minio.ListObjectsOptions{Prefix: b.prefix + dir + "/", Recursive: true, WithVersions: versioned}) {
			if err != nil {
				return err
			}
			total += object.Size
		}
	}
	b.used.Add(total - before)
	return nil
}
