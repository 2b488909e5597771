package itemlist

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// IsContainer reports whether a record was submitted as one ZIP or TAR file, of whose members its bag knows nothing.
func IsContainer(bag *storedbag.RegisteredBag) bool {
	form := bag.Hidden.Fields[keyring.SealedPackage]
	return form != "" && !slices.Contains(delivery.Forms(), form)
}

// MemberDigests returns the digests, in both algorithms, of the members of a record that [IsContainer]. It does not wait for the record's
// list to be registered, so they only say where to look: [Lists.FindMember] has the last word.
func MemberDigests(ctx context.Context, rec *registrypb.Record, bag *storedbag.RegisteredBag) (all []digest.Digest, err error) {
	add := func(it, _ *item.Item) error {
		for _, f := range it.Files {
			sha256, err1 := digest.Parse(f.SHA256)
			sm3, err2 := digest.Parse(digest.SM3.String() + ":" + f.SM3)
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			all = append(all, sha256, sm3)
		}
		return nil
	}
	snapshot, err := digest.Parse(rec.GetSnapshot())
	if err != nil {
		return nil, err
	}
	_, err = readIn(ctx, bag.Check.Repo, snapshot, rec, func(_ int, line []byte) error {
		it, err := item.Parse(line)
		if err != nil {
			return err
		}
		return add(it, nil)
	})
	if err == nil {
		return all, nil
	}
	all = nil // the record is older than item lists, or its list is lost
	record, open, err := Submitted(ctx, bag)
	if err == nil {
		err = describe(ctx, record, delivery.TreeOf(record, open), add)
	}
	return all, err
}

// Submitted returns a stored record as it was submitted, and what opens its files.
func Submitted(ctx context.Context, bag *storedbag.RegisteredBag) (*intake.Record, func(path string) (io.ReadCloser, error), error) {
	contents, err := bag.Contents(ctx, func(node *repository.Node) io.Reader { return restore.OpenNode(ctx, bag.Check.Repo, node) })
	if err != nil {
		return nil, nil, err
	}
	return &contents.Record, func(path string) (io.ReadCloser, error) {
		if node := contents.Nodes[intake.StoredPath(path)]; node != nil {
			return restore.OpenNode(ctx, bag.Check.Repo, node), nil
		}
		return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
	}, nil
}

// FindMember returns the first item in a record's registered list that has a file with a digest, and that file; nil if there is none.
func (l *Lists) FindMember(ctx context.Context, rec *registrypb.Record, sum digest.Digest) (*Entry, item.File, error) {
	var ordinal int
	var file item.File
	has := func(f item.File) bool {
		return sum.Algorithm() == digest.SHA256 && f.SHA256 == sum.Hex() || sum.Algorithm() == digest.SM3 && f.SM3 == sum.Hex()
	}
	err := l.Each(ctx, rec, func(id item.ID, it *item.Item) error {
		if at := slices.IndexFunc(it.Files, has); at >= 0 && ordinal == 0 {
			ordinal, file = id.Ordinal, it.Files[at]
		}
		return nil
	})
	if err != nil || ordinal == 0 {
		return nil, file, err
	}
	found, err := l.find(ctx, rec, ordinal)
	if err != nil {
		return nil, file, err
	}
	return found[0], file, nil
}
