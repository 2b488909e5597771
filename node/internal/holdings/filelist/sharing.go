package filelist

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Sharing returns the positions of about limit other records of this centre that have one of a record's files, or of its archival codes.
func (f *Lists) Sharing(ctx context.Context, rec *registrypb.Record, limit int) ([]uint64, error) {
	files, err := f.list(ctx, rec)
	if err != nil {
		return nil, err
	}
	found := map[uint64]bool{}
	for _, file := range files {
		if file.Algorithm() != digest.SHA256 || file == digest.Of(nil) || len(found) > limit {
			continue
		}
		seqs, _, err := f.catalogue.Holding(ctx, file, "", limit+1)
		if err != nil {
			return nil, err
		}
		for _, seq := range seqs {
			found[seq] = true
		}
	}
	delete(found, rec.GetSeq())
	return slices.Sorted(maps.Keys(found)), nil
}

// Uncompared returns, up to limit, the records with content whose files [Lists.Sharing] does not know, apart from the one at a position.
func (f *Lists) Uncompared(ctx context.Context, except uint64, limit int) (all []*registrypb.Record, _ error) {
	seqs, err := f.catalogue.Unlisted(ctx, time.Now().AddDate(1, 0, 0), limit)
	for _, seq := range seqs {
		rec, err := f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		if seq != except && registry.StateOf(rec) != life.Destroyed {
			all = append(all, rec)
		}
	}
	return all, err
}

// maxUnlistedRead is how many records one search reads because the catalogue has not listed their files yet.
const maxUnlistedRead = 100

// RegisteredWith returns the positions of this centre's records that were registered with one of some files, up to limit for each file, and the
// repositories of the records that could not be compared.
func (f *Lists) RegisteredWith(ctx context.Context, files map[digest.Digest]bool, limit int) (seqs []uint64, unsearched []string, _ error) {
	watermark, err := f.catalogue.Watermark(ctx)
	if err != nil {
		return nil, nil, err
	}
	newer, err := f.ledger.State().Records(watermark, limit)
	if err != nil || len(newer) == limit {
		return nil, nil, cmp.Or(err, registry.ErrRebuilding)
	}
	newer = slices.DeleteFunc(newer, func(r *registrypb.Record) bool {
		return f.ledger.State().Divisions().CentreOf(r.GetAuthority()) != f.centre || registry.StateOf(r) == life.Destroyed
	})
	unlisted, err := f.Uncompared(ctx, math.MaxUint64, math.MaxInt32) // first, or one that is listed meanwhile would be missed
	if err != nil {
		return nil, nil, err
	}
	found := map[uint64]bool{}
	for i, rec := range append(unlisted, newer...) {
		var has []digest.Digest
		if i < maxUnlistedRead {
			has, err = f.list(ctx, rec)
		}
		if err != nil || i >= maxUnlistedRead {
			unsearched = append(unsearched, rec.GetRepository())
		} else if slices.ContainsFunc(has, func(d digest.Digest) bool { return files[d] }) {
			found[rec.GetSeq()] = true
		}
	}
	for file := range files {
		holding, _, err := f.catalogue.Holding(ctx, file, "", limit)
		if err != nil {
			return nil, nil, err
		}
		for _, seq := range holding {
			found[seq] = true
		}
	}
	return slices.Sorted(maps.Keys(found)), unsearched, ctx.Err()
}

// FilesOf returns the digests of a record's files, and of the members of its containers.
func (f *Lists) FilesOf(ctx context.Context, rec *registrypb.Record) ([]digest.Digest, error) {
	_, all, err := f.digests(ctx, rec)
	return all, err
}
