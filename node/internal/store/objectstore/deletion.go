package objectstore

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/volumes"
)

// maxSkew is how far a store's clock can be from ours while it accepts our signatures.
const maxSkew = 15 * time.Minute

func (b *bucket) LockDays(ctx context.Context) (uint32, error) {
	_, _, count, unit, err := b.client.GetObjectLockConfig(ctx, b.name)
	switch status := minio.ToErrorResponse(err).StatusCode; {
	case err != nil && (status == 0 || status >= 500 && status != http.StatusNotImplemented):
		return 0, b.failure(ctx, "", err)
	case count == nil:
		return 0, nil
	case *unit == minio.Years:
		return uint32(*count) * 365, nil
	}
	return uint32(*count), nil
}

// versions returns the chosen versions and delete markers below a prefix by their keys, the newest first.
func (b *bucket) versions(ctx context.Context, prefix string, versioned bool, choose func(minio.ObjectInfo) bool) (map[string][]minio.ObjectInfo, error) {
	all := map[string][]minio.ObjectInfo{}
	for v, err := range b.list(ctx, minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: versioned}) {
		if err != nil {
			return nil, err
		}
		if choose(v) {
			all[v.Key] = append(all[v.Key], v)
		}
	}
	return all, nil
}

func isCurrent(v minio.ObjectInfo) bool { return v.IsLatest && !v.IsDeleteMarker }

// remove deletes an object with all its versions, or with all every one that begins with key. It may give a [volumes.LockedError].
func (b *bucket) remove(ctx context.Context, key string, all bool) error {
	versioned, err := b.versioned(ctx)
	if err != nil {
		return err
	}
	objects, err := b.versions(ctx, key, versioned, func(v minio.ObjectInfo) bool { return all || v.Key == key })
	if err != nil {
		return err
	}
	var locks volumes.Locks
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		if err := locks.Add(b.removeVersions(ctx, objects[key])); err != nil {
			return err
		}
	}
	return locks.Result(nil)
}

// removeVersions deletes versions of one object, the oldest first and delete markers last, so that none becomes current again. If one is
// locked, a delete marker hides the object.
func (b *bucket) removeVersions(ctx context.Context, versions []minio.ObjectInfo) error {
	var locks volumes.Locks
	visible := slices.ContainsFunc(versions, isCurrent)
	for _, markers := range []bool{false, true} {
		for _, v := range slices.Backward(versions) {
			if v.IsDeleteMarker != markers || markers && locks.Longest != nil {
				continue
			}
			err := locks.Add(b.removeVersion(ctx, v))
			if err == nil && locks.Longest != nil && visible {
				visible, err = false, b.hide(ctx, v.Key)
			}
			if err != nil {
				return err
			}
		}
	}
	return locks.Result(nil)
}

// hide adds a delete marker, to which no lock applies.
func (b *bucket) hide(ctx context.Context, key string) error {
	return b.failure(ctx, key, b.client.RemoveObject(ctx, b.name, key, minio.RemoveObjectOptions{}))
}

// lockRefusal matches the messages of MinIO and S3, for credentials that may not read an object's retention.
var lockRefusal = regexp.MustCompile(`(?i)WORM protected|object lock`)

// removeVersion never bypasses governance mode: credentials that could would be of use to ransomware.
func (b *bucket) removeVersion(ctx context.Context, v minio.ObjectInfo) error {
	refusal := b.client.RemoveObject(ctx, b.name, v.Key, minio.RemoveObjectOptions{VersionID: v.VersionID})
	err, reply := b.failure(ctx, v.Key, refusal), minio.ToErrorResponse(refusal)
	if err == nil || errors.Is(err, fs.ErrNotExist) || reply.Code == minio.NoSuchVersion {
		b.used.Add(-v.Size)
		return nil
	}
	if v.VersionID == "" || reply.StatusCode/100 != 4 {
		return err
	}
	// Stores refuse with different codes, so the version itself is asked. Without an answer its headers are empty.
	info, _ := b.client.StatObject(ctx, b.name, v.Key, minio.StatObjectOptions{VersionID: v.VersionID})
	until, _ := time.Parse(time.RFC3339, info.Metadata.Get("X-Amz-Object-Lock-Retain-Until-Date"))
	switch held := info.Metadata.Get("X-Amz-Object-Lock-Legal-Hold") == "ON"; {
	case !held && time.Since(until) < maxSkew:
		return &volumes.LockedError{Until: until}
	case held, lockRefusal.MatchString(reply.Message):
		return &volumes.LockedError{}
	}
	return err
}

// Sweep implements [volumes.Sweeper].
func (f *files) Sweep(ctx context.Context, needed func(chunkstore.Name) bool, before time.Time) error {
	versioned, err := f.bucket.versioned(ctx)
	if err != nil || !versioned {
		return err
	}
	objects, err := f.bucket.versions(ctx, f.root, true, func(v minio.ObjectInfo) bool { return !isCurrent(v) })
	if err != nil {
		return err
	}
	var locks volumes.Locks
	for key, old := range objects {
		dir, _, _ := strings.Cut(strings.TrimPrefix(key, f.root), "/")
		name, err := chunkstore.ParseName(dir + "/" + path.Base(key))
		removed := slices.ContainsFunc(old, func(v minio.ObjectInfo) bool { return v.IsLatest })
		if dir+"/" != damagedPrefix && (err != nil || removed && needed(name) || !removed && f.Verify(ctx, name) != nil) {
			continue // an old version may be the only sound one
		}
		err = f.bucket.removeVersions(ctx, old)
		early := slices.ContainsFunc(old, func(v minio.ObjectInfo) bool { return v.LastModified.Before(before.Add(maxSkew)) })
		if !removed || !early || name.Kind != chunkstore.Pack {
			err = volumes.IgnoreLock(err)
		}
		if err := locks.Add(err); err != nil {
			return err
		}
	}
	return locks.Result(f.bucket.sweepTrial(ctx))
}
