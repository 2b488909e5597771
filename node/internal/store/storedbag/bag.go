// Package storedbag reads the bag of a record as it lies in a repository, and holds it to its certified digests.
package storedbag

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// BagCheck reads bags as they lie in a repository and holds them to the digests that their certificates commit to.
type BagCheck struct {
	Repo *repository.Repository
	SM3  bool // compute the SM3 of the payload too; the SHA-256 alone proves it
}

// Run checks the bag at a path of a snapshot: its payload manifests must be those wanted, every payload file what they list,
// and the other files readable. Files that were destroyed by order are not missing. It returns how much payload is as it should be, and joins what is wrong with the rest.
func (c BagCheck) Run(ctx context.Context, snapshot digest.Digest, path string, want intake.BagDigests) (files, sizeBytes uint64, err error) {
	root, bag, err := c.open(ctx, snapshot, path)
	if err != nil {
		return 0, 0, err
	}
	sums := map[string]*bagSums{}
	for _, m := range []struct {
		name string
		want digest.Digest
	}{{intake.BagManifestSHA256, want.ManifestSHA256}, {intake.BagManifestSM3, want.ManifestSM3}} {
		if err := c.manifest(ctx, bag, m.name, m.want, sums); err != nil {
			return 0, 0, fmt.Errorf("%s: %w", m.name, err)
		}
	}
	destroyed, err := c.destroyed(ctx, bag)
	if err != nil {
		return 0, 0, err
	}
	reads := c.newFiles()
	err = restore.Walk(ctx, c.Repo, root, func(path string, node *repository.Node, err error) error {
		f := bagFile{name: strings.TrimPrefix(path, "/"), node: node}
		switch {
		case err != nil:
			reads.note(ctx, f, err)
		case node.Type != repository.TypeFile:
		case !strings.HasPrefix(f.name, "data/"):
			reads.add(ctx, f)
		case sums[f.name] == nil:
			reads.note(ctx, f, errors.New("is not listed in the manifests"))
		default:
			f.listed = sums[f.name]
			f.listed.seen = true
			reads.add(ctx, f)
		}
		return ctx.Err()
	})
	reads.wait(ctx)
	failed, err := reads.failed, cmp.Or(ctx.Err(), err)
	slices.SortFunc(failed, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	if err != nil {
		failed = append(failed, err)
	}
	for name, listed := range sums {
		if !listed.seen && !destroyed[name] {
			failed = append(failed, fmt.Errorf("%s is missing", name))
		}
	}
	return reads.files, reads.sizeBytes, errors.Join(failed...)
}

// open loads the directory of a bag.
func (c BagCheck) open(ctx context.Context, snapshot digest.Digest, path string) (root repository.ID, bag *repository.Tree, err error) {
	at, err := restore.Find(ctx, c.Repo, snapshot, path)
	if err != nil {
		return root, nil, err
	}
	if at.Subtree == nil {
		return root, nil, fmt.Errorf("%s is no directory", path)
	}
	bag, err = c.Repo.LoadTree(ctx, *at.Subtree)
	return *at.Subtree, bag, err
}

// manifest reads a payload manifest of a bag, which must have the digest wanted, into sums.
func (c BagCheck) manifest(ctx context.Context, bag *repository.Tree, name string, want digest.Digest, sums map[string]*bagSums) error {
	return c.lines(ctx, bag, name, want, func(_ []byte, sum, path string) {
		s := sums[path]
		if s == nil {
			s = &bagSums{}
			sums[strings.Clone(path)] = s // without the rest of its line
		}

		listed, _ := digest.Parse(want.Algorithm().String() + ":" + sum) // zero if it is none, which no content has
		if want.Algorithm() == digest.SM3 {
			s.sm3 = listed
		} else {
			s.sha256 = listed
		}
	})
}

// lines gives each line of a payload manifest (RFC 8493, 2.1.3) as it stands, and the digest and path in it. They count only
// if the error is nil: the manifest then has the digest wanted.
func (c BagCheck) lines(ctx context.Context, bag *repository.Tree, name string, want digest.Digest, line func(raw []byte, sum, path string)) error {
	node := bag.Find(name)
	if node == nil || node.Type != repository.TypeFile {
		return errors.New("is missing")
	}
	if node.SizeBytes > maxBagManifestBytes {
		return fmt.Errorf("%d bytes, at most %d", node.SizeBytes, maxBagManifestBytes)
	}
	decode := strings.NewReplacer("%0A", "\n", "%0a", "\n", "%0D", "\r", "%0d", "\r", "%25", "%")
	h := want.Algorithm().New()
	var rest []byte // begun in the blob before
	_, err := copyContent(ctx, c.Repo, node, func(b []byte) error {
		h.Write(b)
		rest = append(rest, b...)
		whole := rest[:bytes.LastIndexByte(rest, '\n')+1]
		for raw := range bytes.Lines(whole) {
			sum, path, ok := strings.Cut(string(raw[:len(raw)-1]), "  ")
			if !ok || len(sum) != 2*digest.Size {
				return fmt.Errorf("line %q is no digest and path", raw)
			}
			line(raw, sum, decode.Replace(path))
		}
		rest = append(rest[:0], rest[len(whole):]...)
		return nil
	})
	if err != nil {
		return err
	}
	if got := digest.FromHash(want.Algorithm(), h); got != want {
		return fmt.Errorf("is %s, the certificate says %s", got.Hex(), want.Hex())
	}
	if len(rest) > 0 {
		return fmt.Errorf("ends with %q instead of a whole line", rest)
	}
	return nil
}

// fewBlobs is the most blobs of a file that are loaded one after the other.
const fewBlobs = 8

// Dump writes the content of a file to w. Blobs are loaded ahead where there are many; callers read smaller files side by side.
func (c BagCheck) Dump(ctx context.Context, node *repository.Node, w io.Writer) error {
	if len(node.Content) > fewBlobs {
		if err := restore.Dump(ctx, c.Repo, node, w); err != nil {
			return filestore.Unreadable(err)
		}
		return nil
	}
	_, err := copyContent(ctx, c.Repo, node, func(b []byte) error {
		_, err := w.Write(b)
		return err
	})
	return err
}

type bagSums struct {
	sha256, sm3 digest.Digest
	seen        bool
}

// maxBagManifestBytes bounds what is read of a bag manifest.
const maxBagManifestBytes = 512 << 20

var blobBuffers sync.Pool // of *[]byte

// maxKeptBlobBytes is enough for nearly all blobs. Many files are read at once, and their buffers must not all grow to the largest.
const maxKeptBlobBytes = 4 << 20

// copyContent gives write the content of a file blob by blob, each held to its hash, and returns how much there was. The
// bytes are write's until it returns.
func copyContent(ctx context.Context, repo *repository.Repository, node *repository.Node, write func([]byte) error) (int64, error) {
	var total int64
	buf, _ := blobBuffers.Get().(*[]byte)
	if buf == nil {
		buf = new([]byte)
	}
	defer blobBuffers.Put(buf)
	for _, id := range node.Content {
		b, err := repo.LoadBlob(ctx, repository.DataBlob, id, (*buf)[:0])
		if err != nil {
			return total, filestore.Unreadable(err)
		}
		total += int64(len(b))
		if err := write(b); err != nil {
			return total, err
		}
		if cap(b) <= maxKeptBlobBytes {
			*buf = b
		}
	}
	if total != int64(node.SizeBytes) {
		return total, fmt.Errorf("content of %d bytes, the snapshot says %d: %w", total, node.SizeBytes, rpc.ErrLost)
	}
	return total, nil
}
