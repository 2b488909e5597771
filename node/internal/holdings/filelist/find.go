package filelist

import (
	"context"
	"errors"
	"fmt"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Bounds of one answer: a form or a logo may be in every record.
const (
	MaxFound         = 16
	maxProofManifest = 128 << 10
)

// Find looks for a file in this centre's records; an empty registrant stands for all. It returns the records without what is
// known of them otherwise.
func (f *Lists) Find(ctx context.Context, file digest.Digest, registrant string) (found []*nodepb.FoundRecord, more bool, searched *nodepb.SearchedCentre, err error) {
	searched = &nodepb.SearchedCentre{Centre: f.centre}
	seqs, unread, err := f.catalogue.Holding(ctx, file, registrant, MaxFound+1)
	if err != nil {
		return nil, false, nil, err
	}
	searched.Unread = unread
	if len(seqs) > MaxFound {
		seqs, more = seqs[:MaxFound], true
	}
	for _, seq := range seqs {
		rec, err := f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, false, nil, err
		}
		if registrant != "" && registry.CurrentUnit(rec) != registrant { // the catalogue is behind
			continue
		}
		x, err := f.Prove(ctx, rec, file)
		if x != nil && err == nil {
			x.Standing, err = f.standingOf(ctx, rec, file)
		}
		if ctx.Err() != nil {
			return nil, false, nil, ctx.Err()
		}
		if err != nil {
			searched.Unread++
			searched.Failure = fmt.Sprintf("record %s may hold the file, which cannot be checked now: %v", rec.GetNumber(), err)
			continue
		}
		if x != nil {
			found = append(found, x)
		}
	}
	return found, more, searched, nil
}

// standingOf returns what has become of a file, or nil if it stands as its record does.
func (f *Lists) standingOf(ctx context.Context, rec *registrypb.Record, file digest.Digest) (*nodepb.LaterEvent, error) {
	standings, err := f.lists.FileStandings(ctx, rec)
	if itemlist.IsGone(err) && len(registry.DestroyedItems(rec)) == 0 { // the record's own state is all that is left to say
		return nil, nil
	}
	x, differs := standings[file.Hex()]
	if err != nil || !differs {
		return nil, err
	}
	return x.Ended.Event(x.Item.String()), nil
}

// Prove looks for a file in the list that a record's leaf commits to. It returns nil if it is not there.
func (f *Lists) Prove(ctx context.Context, rec *registrypb.Record, file digest.Digest) (*nodepb.FoundRecord, error) {
	bag, err := f.repos.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	x := &nodepb.FoundRecord{Record: &nodepb.Record{Record: rec}}
	holds, long := false, false
	err = bag.Each(ctx, file.Algorithm(), func(line []byte, sum digest.Digest, path string) {
		if sum == file && !holds {
			x.Path, holds = path, true
		}
		if long = long || len(x.Manifest)+len(line) > maxProofManifest; !long {
			x.Manifest = append(x.Manifest, line...)
		}
	})
	if err == nil && !holds && itemlist.IsContainer(bag) {
		return f.proveMember(ctx, rec, file)
	}
	if err != nil || !holds {
		return nil, err
	}
	if long {
		x.Manifest = nil
	}
	return x, nil
}

// proveMember looks for a file inside a record's container, by the record's item list. It returns nil if it is not there.
func (f *Lists) proveMember(ctx context.Context, rec *registrypb.Record, file digest.Digest) (*nodepb.FoundRecord, error) {
	f.lists.Await(ctx)
	e, member, err := f.lists.FindMember(ctx, rec, file)
	if err != nil || e == nil {
		return nil, err
	}
	x := &nodepb.FoundRecord{Record: &nodepb.Record{Record: rec}, Path: storedbag.PayloadDir + member.FullPath(), Item: e.ID.String(),
		ProofNamesContainer: e.ProofNamesContainer()}
	if x.ItemProof, _, err = f.lists.Prove(e); errors.Is(err, rpc.ErrNotPublished) {
		err = nil
	}
	return x, err
}
