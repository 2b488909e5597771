package objectstore

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/volumes"
)

const damagedPrefix = "damaged/"

// files is the [volumes.Files] of one repository in a bucket.
type files struct {
	bucket *bucket
	root   string // of its keys, with a slash at its end
	dir    string
	spool  string
}

var _ volumes.Receiver = (*files)(nil)

func checkKind(kind chunkstore.Kind) error {
	if kind < chunkstore.Config || kind > chunkstore.Pack {
		return fmt.Errorf("%w: %s", chunkstore.ErrName, kind)
	}
	return nil
}

func (f *files) key(n chunkstore.Name) (string, error) {
	switch {
	case checkKind(n.Kind) != nil || n.ID.Algorithm() != digest.SHA256 && (n.Kind != chunkstore.Config || !n.ID.IsZero()):
		return "", fmt.Errorf("%w: %s %s", chunkstore.ErrName, n.Kind, n.ID)
	case n.Kind == chunkstore.Pack:
		return f.root + "data/" + n.ID.Hex()[:2] + "/" + n.ID.Hex(), nil
	default:
		return f.root + n.String(), nil
	}
}

// flat returns a name as one path element.
func flat(n chunkstore.Name) string { return n.Kind.String() + "-" + n.ID.Hex() }

func (f *files) Dir() string { return f.dir }

func (f *files) Put(ctx context.Context, name chunkstore.Name, r io.Reader) (int64, error) {
	if _, err := f.key(name); err != nil || name.ID.IsZero() {
		return 0, fmt.Errorf("put %s %s: %w", name.Kind, name.ID, chunkstore.ErrName)
	}
	s, err := f.stage(ctx, name.Kind)
	if err != nil {
		return 0, err
	}
	defer s.Abort()
	if _, err := io.Copy(s, r); err != nil {
		return 0, fmt.Errorf("put %s: %w", name, err)
	}
	if s.Sum() != name.ID {
		return 0, fmt.Errorf("put %s: %w", name, digest.ErrMismatch)
	}
	e, err := s.Commit()
	return e.SizeBytes, err
}

// store uploads a spooled file. A config replaces another only with replace.
func (f *files) store(ctx context.Context, e chunkstore.Entry, content io.ReaderAt, replace bool) error {
	key, err := f.key(e.Name)
	if err != nil {
		return err
	}
	if e.Name.Kind == chunkstore.Config && !replace {
		f.bucket.configs.Lock()
		defer f.bucket.configs.Unlock()
		switch present, err := f.bucket.getSmall(ctx, key); {
		case err == nil && digest.Of(present) != e.Name.ID:
			return chunkstore.ErrConfigExists
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errUnreadable):
			return err
		}
	}
	return f.bucket.put(ctx, key, content, e.SizeBytes, e.Name.ID)
}

func (f *files) Open(ctx context.Context, name chunkstore.Name) (io.ReadCloser, error) {
	key, err := f.key(name)
	if err != nil {
		return nil, err
	}
	content, err := f.bucket.get(ctx, key)
	if err != nil || name.ID.IsZero() {
		return content, err
	}
	return verifying{content, name, digest.SHA256.New()}, nil
}

// verifying compares what was read with its name at the end.
type verifying struct {
	io.ReadCloser
	name chunkstore.Name
	hash hash.Hash
}

func (v verifying) Read(p []byte) (int, error) {
	n, err := v.ReadCloser.Read(p)
	v.hash.Write(p[:n])
	if err == io.EOF && digest.FromHash(digest.SHA256, v.hash) != v.name.ID {
		err = fmt.Errorf("read %s: %w", v.name, digest.ErrMismatch)
	}
	return n, err
}

func (f *files) Verify(ctx context.Context, name chunkstore.Name) error {
	content, err := f.Open(ctx, name)
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = io.Copy(io.Discard, content)
	return err
}

func (f *files) ReadRange(ctx context.Context, name chunkstore.Name, off int64, buf []byte) error {
	key, err := f.key(name)
	if err != nil {
		return err
	}
	return f.bucket.getRange(ctx, key, off, buf)
}

// OpenRanges sends no request: that name is missing shows at the first read.
func (f *files) OpenRanges(_ context.Context, name chunkstore.Name) (chunkstore.RangeReader, error) {
	key, err := f.key(name)
	if err != nil {
		return nil, err
	}
	return ranges{f.bucket, key}, nil
}

type ranges struct {
	bucket *bucket
	key    string
}

func (r ranges) ReadRange(ctx context.Context, off int64, buf []byte) error {
	return r.bucket.getRange(ctx, r.key, off, buf)
}

func (ranges) Close() error { return nil }

func (f *files) Stat(name chunkstore.Name) (int64, error) {
	key, err := f.key(name)
	if err != nil {
		return 0, err
	}
	size, err := f.bucket.stat(f.bucket.ctx, key)
	if _, quarantined := f.bucket.unreadable.Load(key); quarantined || errors.Is(err, errUnreadable) {
		return 0, fmt.Errorf("%s cannot be read: %w", key, fs.ErrNotExist)
	}
	return size, err
}

func (f *files) List(ctx context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	return func(yield func(chunkstore.Entry, error) bool) {
		if err := checkKind(kind); err != nil {
			yield(chunkstore.Entry{}, err)
			return
		}
		if kind == chunkstore.Config {
			if text, err := f.bucket.getSmall(ctx, f.root+"config"); !errors.Is(err, fs.ErrNotExist) {
				yield(chunkstore.Entry{Name: chunkstore.Name{Kind: kind, ID: digest.Of(text)}, SizeBytes: int64(len(text))}, err)
			}
			return
		}
		last := ""
		for object, err := range f.bucket.list(ctx, minio.ListObjectsOptions{Prefix: f.root + kind.String() + "/", Recursive: true}) {
			if err != nil {
				yield(chunkstore.Entry{}, err)
				return
			}
			name, err := chunkstore.ParseName(kind.String() + "/" + path.Base(object.Key))
			if key, _ := f.key(name); err != nil || key != object.Key {
				continue
			}
			if object.Key <= last {
				yield(chunkstore.Entry{}, volumes.Unreachable(f.dir, errors.New("its listing is not in ascending order")))
				return
			}
			if last = object.Key; !yield(chunkstore.Entry{Name: name, SizeBytes: object.Size}, nil) {
				return
			}
		}
	}
}

func (f *files) Remove(ctx context.Context, name chunkstore.Name) error {
	return volumes.IgnoreLock(f.remove(ctx, name))
}

func (f *files) remove(ctx context.Context, name chunkstore.Name) error {
	key, err := f.key(name)
	if err != nil {
		return err
	}
	return f.bucket.remove(ctx, key, false)
}

func (f *files) Erase(ctx context.Context, name chunkstore.Name) error {
	var locks volumes.Locks
	if err := locks.Add(f.bucket.remove(ctx, f.root+damagedPrefix+flat(name), false)); err != nil {
		return err
	}
	if err := os.Remove(f.part(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return locks.Result(f.remove(ctx, name))
}

func (f *files) Quarantine(name chunkstore.Name) error {
	b := f.bucket
	key, err := f.key(name)
	if err != nil {
		return err
	}
	if errors.Is(f.Verify(b.ctx, name), errUnreadable) { // it is not deleted, since the store may yet recover it
		b.unreadable.Store(key, true)
		return nil
	}
	size, err := b.stat(b.ctx, key)
	if err != nil {
		return err
	}
	to := minio.CopyDestOptions{Bucket: b.name, Object: f.root + damagedPrefix + flat(name)}
	if _, err := b.client.Client.CopyObject(b.ctx, to, minio.CopySrcOptions{Bucket: b.name, Object: key}); err != nil {
		return b.failure(b.ctx, key, err)
	}
	b.used.Add(size)
	return f.Remove(b.ctx, name)
}

func (f *files) Damaged() (all []chunkstore.Entry, err error) {
	for object, err := range f.bucket.list(f.bucket.ctx, minio.ListObjectsOptions{Prefix: f.root + damagedPrefix, Recursive: true}) {
		if err != nil {
			return nil, err
		}
		dir, hex, _ := strings.Cut(path.Base(object.Key), "-")
		id, err := digest.Parse(hex)
		for _, kind := range chunkstore.Kinds() {
			if err == nil && kind.String() == dir {
				all = append(all, chunkstore.Entry{Name: chunkstore.Name{Kind: kind, ID: id}, SizeBytes: object.Size})
			}
		}
	}
	return all, nil
}

// DropDamaged follows every received file, so it costs one request when there is nothing to drop.
func (f *files) DropDamaged(name chunkstore.Name) error {
	key := f.root + damagedPrefix + flat(name)
	_, err := f.bucket.stat(f.bucket.ctx, key)
	if err == nil {
		return volumes.IgnoreLock(f.bucket.remove(f.bucket.ctx, key, false))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
