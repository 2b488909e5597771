package storedbag

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
)

// RegisteredBag is the bag of a record, as its leaf commits to it.
type RegisteredBag struct {
	Check  BagCheck
	Root   repository.ID
	tree   *repository.Tree
	Want   intake.BagDigests
	Hidden keyring.Hidden // of the record
}

// Open opens the bag at a path of a snapshot, for a record with these hidden fields.
func Open(ctx context.Context, repo *repository.Repository, snapshot digest.Digest, path string, hidden keyring.Hidden) (b *RegisteredBag, err error) {
	b = &RegisteredBag{Check: BagCheck{Repo: repo}, Hidden: hidden}
	if b.Want, err = hidden.BagDigests(); err != nil {
		return nil, err
	}
	if b.Root, b.tree, err = b.Check.open(ctx, snapshot, path); err != nil {
		return nil, filestore.Unreadable(err)
	}
	return b, nil
}

// Codes returns the archival codes of a registered record and of the items inside it. among finds the codes in its metadata.
func (b *RegisteredBag) Codes(ctx context.Context, among func([]intake.Element) []string) ([]string, error) {
	dir := b.tree.Find("dengbei")
	if dir == nil || dir.Subtree == nil {
		return nil, errors.New("dengbei/ is missing")
	}
	tree, err := b.Check.Repo.LoadTree(ctx, *dir.Subtree)
	if err != nil {
		return nil, err
	}
	read := func(name string) (text []byte, err error) {
		node := tree.Find(strings.TrimPrefix(name, "dengbei/"))
		if node == nil || node.Type != repository.TypeFile {
			return nil, nil
		}
		if node.SizeBytes > maxBagManifestBytes {
			return nil, fmt.Errorf("%s: %d bytes, at most %d", name, node.SizeBytes, maxBagManifestBytes)
		}
		_, err = copyContent(ctx, b.Check.Repo, node, func(part []byte) error {
			text = append(text, part...)
			return nil
		})
		return text, err
	}
	items, err := read(intake.BagCodes)
	if err != nil || len(items) > 0 {
		return strings.Fields(string(items)), err
	}
	description, err := read(intake.BagRecord)
	if err != nil {
		return nil, err
	}
	var rec RecordJSON
	if err := json.Unmarshal(description, &rec); err != nil {
		return nil, fmt.Errorf("%s: %w", intake.BagRecord, err)
	}
	return among(rec.Metadata), nil
}

// Each gives the files in a payload manifest of the bag to file, with the line that each stands in. They count only if the error
// is nil: the manifest is then the registered one.
func (b *RegisteredBag) Each(ctx context.Context, alg digest.Algorithm, file func(line []byte, sum digest.Digest, path string)) error {
	name, want := intake.BagManifestSHA256, b.Want.ManifestSHA256
	if alg == digest.SM3 {
		name, want = intake.BagManifestSM3, b.Want.ManifestSM3
	}
	var odd error
	err := b.Check.lines(ctx, b.tree, name, want, func(line []byte, hex, path string) {
		d, err := digest.Parse(alg.String() + ":" + hex)
		if err != nil {
			odd = err
			return
		}
		file(line, d, path)
	})
	if err = cmp.Or(err, odd); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
