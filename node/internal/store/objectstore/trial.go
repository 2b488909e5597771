package objectstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/minio/minio-go/v7"

	"dengbei/node/internal/store/volumes"
)

// trialDir holds the objects with which a new bucket is tried. Those that a crash leaves are overwritten by the next trial.
const trialDir = "dengbei-trial/"

// tryStore does to three small objects what the node will do to its files. Under object lock they stay until [bucket.sweepTrial].
func (b *bucket) tryStore(ctx context.Context) (err error) {
	root := b.prefix + trialDir
	dirs := []string{root + "a/", root + "b/", root + "c/"}
	var keys []string
	defer func() { err = errors.Join(err, b.tryDeletion(ctx, keys)) }()

	for _, dir := range dirs {
		key := dir + "object"
		if err := b.putBytes(ctx, key, []byte(key)); err != nil {
			return err
		}
		keys = append(keys, key)
	}
	if err := b.tryReading(ctx, keys[0]); err != nil {
		return fmt.Errorf("read a trial object: %w", err)
	}

	if err := b.tryListing(ctx, minio.ListObjectsOptions{Prefix: root, Recursive: true}, keys); err != nil {
		return err
	}
	if err := b.tryListing(ctx, minio.ListObjectsOptions{Prefix: root}, dirs); err != nil {
		return err
	}
	if versioned, err := b.versioned(ctx); err != nil || !versioned {
		return err
	}
	return b.tryListing(ctx, minio.ListObjectsOptions{Prefix: root, Recursive: true, WithVersions: true}, keys)
}

// tryReading reads an object whose content is its key.
func (b *bucket) tryReading(ctx context.Context, key string) error {
	whole, err := b.getSmall(ctx, key)
	if err != nil {
		return err
	}
	part := make([]byte, len(key)-2)
	if err := b.getRange(ctx, key, 1, part); err != nil {
		return err
	}
	if string(whole) != key || string(part) != key[1:len(key)-1] {
		return errors.New("the store returns other bytes than it was given")
	}

	err = b.getRange(ctx, key, int64(len(key)-1), part)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return cmp.Or(err, errors.New("the store returns bytes beyond the object's end"))
}

func (b *bucket) tryListing(ctx context.Context, options minio.ListObjectsOptions, want []string) error {
	options.MaxKeys = 1
	var got []string
	for object, err := range b.list(ctx, options) {
		if err != nil {
			return err
		}
		got = append(got, object.Key)
	}

	for _, key := range want {
		if !slices.Contains(got, key) {
			return fmt.Errorf("a listing of several pages leaves out %s", key)
		}
	}
	if !slices.IsSorted(got) {
		return errors.New("a listing of several pages is not in ascending order")
	}
	return nil
}

func (b *bucket) tryDeletion(ctx context.Context, keys []string) error {
	for _, key := range keys {
		if err := volumes.IgnoreLock(b.remove(ctx, key, false)); err != nil {
			return err
		}
		if _, err := b.stat(ctx, key); !errors.Is(err, fs.ErrNotExist) {
			return cmp.Or(err, fmt.Errorf("%s is still there after its deletion", key))
		}
	}
	return nil
}

// sweepTrial deletes the trial objects whose lock has ended.
func (b *bucket) sweepTrial(ctx context.Context) error {
	return volumes.IgnoreLock(b.remove(ctx, b.prefix+trialDir, true))
}
