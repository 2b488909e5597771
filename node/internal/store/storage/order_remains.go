package storage

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// An order names registered files only. Before a centre signs that it has obeyed a destruction, it looks for what else it has that
// may hold the content. It deletes none of that: what a revert has left may be the only copy of a genuine delivery.

// clockSlack is how far the clock that dated a record may be ahead of the one that dated a volume.
const clockSlack = 24 * time.Hour

// StoredAgain reports whether a record or its item list may also lie in a repository that the registry no longer names for it.
// root is its item root, nil if it has none.
func StoredAgain(rec *registrypb.Record, root *registrypb.ItemRoot) bool {
	return rec.GetRelocatedAtMillis() != 0 || root.GetReplaces() != 0
}

// OrderedRecords returns the positions of the records whose content an order takes, in whole or in part.
func OrderedRecords(x *registrypb.Release) []uint64 {
	seqs := slices.Concat(x.GetRecords(), x.GetItemRecords())
	if purge := x.GetTerms().GetPurge(); purge != nil && len(seqs) == 0 {
		seqs = append(seqs, purge.GetSeq())
	}
	return seqs
}

// NamingOrder returns the one of a purge's orders that names its record, or nil. Repeated and late ones follow it.
func NamingOrder(orders []*registrypb.Release) *registrypb.Release {
	if i := slices.IndexFunc(orders, func(x *registrypb.Release) bool { return len(x.GetRecords()) > 0 }); i >= 0 {
		return orders[i]
	}
	return nil
}

// StoredSince returns when the first of some records was received, 0 if there are none.
func StoredSince(state *registry.State, seqs []uint64) (millis int64, _ error) {
	if len(seqs) == 0 {
		return 0, nil
	}
	rec, err := state.RecordBySeq(slices.Min(seqs))
	return min(rec.GetReceivedAtMillis(), rec.GetRegisteredAtMillis()), err
}

// VolumesOutOfReach returns this centre's volumes that may have what a repository has got since an instant, and that no order reaches.
func (s *Service) VolumesOutOfReach(id string, sinceMillis int64) ([]string, error) {
	return s.holdings.Volumes.OutOfReach(id, registry.FirstOwner(id) != s.cfg.Centre, time.UnixMilli(sinceMillis).Add(-clockSlack))
}

// remains returns what may still have the content of an order here, once that is obeyed.
func (s *Service) remains(ctx context.Context, x *registrypb.Release) (all []*registrypb.Remains, _ error) {
	if !IsDestruction(x) {
		return nil, nil
	}
	ids, err := s.repos.repositoriesWith(x)
	if err != nil {
		return nil, err
	}
	since, err := StoredSince(s.ledger.State(), OrderedRecords(x))
	if err != nil {
		return nil, err
	}

	for _, id := range ids {
		packs, err := s.unlistedPacks(ctx, id, x)
		if err != nil {
			return nil, err
		}
		if packs > 0 {
			all = append(all, &registrypb.Remains{Repository: id, UnlistedPacks: uint64(packs)})
		}
		names, err := s.VolumesOutOfReach(id, since)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			all = append(all, &registrypb.Remains{Repository: id, Volume: name})
		}
	}
	return all, nil
}

// repositoriesWith returns the repositories that may have the content of an order. After a revert the owner has no trace of an earlier
// place, and so issues no order about it.
func (k *Repositories) repositoriesWith(x *registrypb.Release) ([]string, error) {
	state, elsewhere := k.ledger.State(), false
	for _, seq := range slices.Concat(x.GetRecords(), x.GetItemRecords()) {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		root, err := state.ItemRootOf(seq)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		elsewhere = elsewhere || StoredAgain(rec, root) || root != nil && root.GetRepository() != rec.GetRepository()
	}
	if !elsewhere {
		return []string{x.GetRepository()}, nil
	}

	all, err := state.Repositories(state.CentreOf(x.GetAuthority()))
	var ids []string
	for _, r := range all {
		ids = append(ids, r.GetId())
	}
	return ids, err
}

// packsHere returns the packs of a repository on this centre's volumes, with the damaged ones that were put aside.
func (s *Service) packsHere(ctx context.Context, id string) (map[string]bool, error) {
	store, err := s.holdings.Store(id, false)
	if errors.Is(err, chunkstore.ErrNotRepository) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	packs := map[string]bool{}
	for e, err := range store.Files.List(ctx, chunkstore.Pack) {
		if err != nil {
			return nil, err
		}
		packs[e.Name.String()] = true
	}
	aside, err := store.Files.Damaged()
	for _, e := range aside {
		if e.Name.Kind == chunkstore.Pack {
			packs[e.Name.String()] = true
		}
	}
	return packs, err
}

// unlistedPacks counts the packs here that are not in a repository's set, and that no order but x and those before it has released.
func (s *Service) unlistedPacks(ctx context.Context, id string, x *registrypb.Release) (int, error) {
	// The disk comes first: whatever was fetched until then is in a manifest that this replica knows.
	packs, err := s.packsHere(ctx, id)
	if err != nil || len(packs) == 0 {
		return 0, err
	}
	set, gap, err := s.repos.RegisteredSet(ctx, id)
	if err != nil {
		return 0, err
	}
	for f := range set.Files() {
		delete(packs, f.Name)
	}
	if len(packs) == 0 {
		return 0, nil
	}
	if gap != nil && !errors.Is(gap, rpc.ErrLost) { // a manifest that cannot be had now may list them
		return 0, gap
	}

	var after uint64
	if id == x.GetRepository() {
		after = x.GetManifestSequence()
	}
	pending, err := s.ledger.State().ReleasesAfter(id, after)
	if err != nil {
		return 0, err
	}
	for _, y := range pending {
		doc, err := s.repos.Order(ctx, y)
		if err != nil && !errors.Is(err, rpc.ErrLost) {
			return 0, err
		}
		for _, name := range doc.Released {
			delete(packs, name)
		}
	}
	return len(packs), nil
}

// confirmDeletion registers this centre's word that it has obeyed an order, with what remains here.
func (s *Service) confirmDeletion(ctx context.Context, x *registrypb.Release, d *registrypb.Deletion) (signed bool, err error) {
	if d.Remains, err = s.remains(ctx, x); err != nil {
		return false, err
	}

	if s.repos.owns(x.GetRepository()) { // a repair may have fetched a file again, and only those of confirmed orders are looked for
		defer s.disks.request(x.GetRepository())
	}
	return true, s.putDeletion(ctx, x, d)
}

// sparedBy returns the files that stay even if an order has released them. Only officers may have a file deleted that was declared
// lost: what lies here under its name is all that is left of it.
func (k *Repositories) sparedBy(x *registrypb.Release) (map[string]bool, error) {
	if IsDestruction(x) {
		return nil, nil
	}
	return k.ledger.State().LostFiles(x.GetRepository())
}
