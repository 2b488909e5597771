package storage

import (
	"context"
	"fmt"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storedbag"
	"dengbei/registry/registrypb"
)

// OpenBag opens the bag of a registered record of this centre.
func (k *Repositories) OpenBag(ctx context.Context, rec *registrypb.Record) (*storedbag.RegisteredBag, error) {
	return k.openBag(ctx, rec, k.Registered)
}

// OpenReadableBag is [Repositories.OpenBag] also while the repository is being recovered: see [Repositories.Readable].
func (k *Repositories) OpenReadableBag(ctx context.Context, rec *registrypb.Record) (*storedbag.RegisteredBag, error) {
	return k.openBag(ctx, rec, k.Readable)
}

// OpenBagIn is [Repositories.OpenBag] in another copy of the record's repository.
func (k *Repositories) OpenBagIn(ctx context.Context, rec *registrypb.Record, repo *repository.Repository) (*storedbag.RegisteredBag, error) {
	return k.openBag(ctx, rec, func(context.Context, string) (*Repository, error) { return &Repository{Repo: repo}, nil })
}

func (k *Repositories) openBag(ctx context.Context, rec *registrypb.Record, repository func(context.Context, string) (*Repository, error)) (
	*storedbag.RegisteredBag, error) {
	if err := NotDestroyed(rec); err != nil {
		return nil, err
	}
	hidden, err := k.keys.OpenRecord(rec)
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
	return storedbag.Open(ctx, own.Repo, snapshot, snapshotpath.BagOf(rec), hidden)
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
