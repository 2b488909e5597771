package storage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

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

// RegisteredBag is the bag of a record, as its leaf commits to it.
type RegisteredBag struct {
	Check  BagCheck
	Root   repository.ID
	tree   *repository.Tree
	Want   intake.BagDigests
	Hidden keyring.Hidden // of the record
}

// OpenBag opens the bag of a registered record of this centre.
func (k *Repositories) OpenBag(ctx context.Context, rec *registrypb.Record) (*RegisteredBag, error) {
	return k.openBag(ctx, rec, k.Registered)
}

// OpenReadableBag is [Repositories.OpenBag] also while the repository is being recovered: see [Repositories.Readable].
func (k *Repositories) OpenReadableBag(ctx context.Context, rec *registrypb.Record) (*RegisteredBag, error) {
	return k.openBag(ctx, rec, k.Readable)
}

// OpenBagIn is [Repositories.OpenBag] in another copy of the record's repository.
func (k *Repositories) OpenBagIn(ctx context.Context, rec *registrypb.Record, repo *repository.Repository) (*RegisteredBag, error) {
	return k.openBag(ctx, rec, func(context.Context, string) (*Repository, error) { return &Repository{Repo: repo}, nil })
}

func (k *Repositories) openBag(ctx context.Context, rec *registrypb.Record, repository func(context.Context, string) (*Repository, error)) (
	*RegisteredBag, error) {
	if err := NotDestroyed(rec); err != nil {
		return nil, err
	}
	hidden, err := k.keys.OpenRecord(rec)
	if err != nil {
		return nil, err
	}
	b := &RegisteredBag{Hidden: hidden}
	b.Want, err = hidden.BagDigests()
	if err != nil {
		return nil, err
	}
	own, err := repository(ctx, rec.GetRepository())
	if err != nil {
		return nil, err
	}
	snapshot, err := digest.Parse(rec.GetSnapshot())
	if err != nil {
		return nil, err
	}
	b.Check = BagCheck{Repo: own.Repo}
	if b.Root, b.tree, err = b.Check.open(ctx, snapshot, "/"+rec.GetContent().GetPath()); err != nil {
		return nil, Unreadable(err)
	}
	return b, nil
}

// InspectionReport returns the report of the inspection that a record was registered with. One that is damaged here comes from other centres.
func (k *Repositories) InspectionReport(ctx context.Context, rec *registrypb.Record) ([]byte, error) {
	if rec.GetReportPurged() {
		return nil, purgedError{"the inspection report of record " + rec.GetNumber()}
	}
	content := rec.GetContent()
	sealed, err := k.Document(ctx, rec.GetRepository(), content.GetSealedReport())
	if err != nil {
		return nil, fmt.Errorf("inspection report of record %s: %w", rec.GetNumber(), err)
	}
	report, err := k.keys.Unseal(sealed)
	if err == nil && string(digest.Of(report).Bytes()) != string(content.GetReport()) {
		err = digest.ErrMismatch
	}
	if err != nil {
		return nil, fmt.Errorf("inspection report of record %s: %w", rec.GetNumber(), err)
	}
	return report, nil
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
