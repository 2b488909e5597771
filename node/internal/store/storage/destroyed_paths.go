package storage

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"dengbei/chunkstore/check"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/volumes"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// LacksOnlyDestroyed reports whether a finding is of a snapshot that has turned up, and lacks only what was destroyed meanwhile.
func (k *Repositories) LacksOnlyDestroyed(id string, f check.Finding) bool {
	kept := func(a check.Affected) bool {
		destroyed, err := k.wasDestroyed(id, a.Path)
		return err != nil || !destroyed && k.cutRecordOfText(a.Path) == nil
	}
	allListed := len(f.Affects) > 0 && f.More == 0 && !f.AtLeast
	return errors.Is(f.Err, repository.ErrNoBlob) && allListed && !slices.ContainsFunc(f.Affects, kept)
}

// LacksOnlyLost reports whether a finding is of a snapshot that lacks only what a registered loss explains. An index that was rebuilt
// cannot name the blobs of a lost pack, so a check blames their snapshots and not that pack.
func (k *Repositories) LacksOnlyLost(id string, f check.Finding) bool {
	var lostPack, lostIndex bool
	for name := range k.lostFiles(id) {
		lostPack = lostPack || strings.HasPrefix(name, "data/")
		lostIndex = lostIndex || strings.HasPrefix(name, "index/")
	}

	inSoundRecord := func(a check.Affected) bool {
		at, ok := snapshotpath.Parse(a.Path)
		if !ok || at.Dir != snapshotpath.Bags {
			return false
		}
		rec, err := k.recordAt(at)
		if err != nil {
			return !errors.Is(err, registry.ErrNotFound)
		}
		return rec.GetRepository() == id && !registry.Lost(rec) && NotDestroyed(rec) == nil
	}
	return lostPack && lostIndex && errors.Is(f.Err, repository.ErrNoBlob) && !slices.ContainsFunc(f.Affects, inSoundRecord)
}

// wasDestroyed reports whether a path in a snapshot of a repository leads to content that an order has destroyed. A snapshot that was lost
// at the time still has such paths when it turns up.
func (k *Repositories) wasDestroyed(id, path string) (bool, error) {
	at, ok := snapshotpath.Parse(path)
	if !ok || at.Below != "" {
		return false, nil
	}
	rec, err := k.recordAt(at)
	if errors.Is(err, registry.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}

	if rec.GetPurgedAtMillis() != 0 {
		return true, nil
	}
	if at.Dir == snapshotpath.ItemLists || at.Dir == snapshotpath.Corrections { // descriptions outlive a disposal
		return false, nil
	}
	storedElsewhere := rec.GetRepository() != id
	return rec.GetDestroyedAtMillis() != 0 || storedElsewhere && len(registry.DestroyedItems(rec)) > 0, nil
}

// cutRecordOfText returns the record of a path to the recognised text of a file, if items of it were destroyed; else nil.
func (k *Repositories) cutRecordOfText(path string) *registrypb.Record {
	at, ok := snapshotpath.Parse(path)
	if !ok || at.Dir != snapshotpath.Texts || at.Below == "" {
		return nil
	}
	if rec, err := k.recordAt(at); err == nil && len(registry.DestroyedItems(rec)) > 0 {
		return rec
	}
	return nil
}

// destroyedPaths is [Repositories.wasDestroyed] for one salvage, which also knows the recognised text of destroyed items. Text that
// cannot be told apart for lack of its record's list is kept, and goes with a late order.
func (k *Repositories) destroyedPaths(ctx context.Context, id string, files volumes.Files) func(path string) (bool, error) {
	open := sync.OnceValues(func() (*repository.Repository, error) { return k.OpenThrough(ctx, id, files) })
	itemsOf := func(rec *registrypb.Record) ([]*item.Item, error) {
		root, err := k.ledger.State().ItemRootOf(rec.GetSeq())
		if err != nil || root.GetRepository() != id {
			return k.RegisteredItems(ctx, rec)
		}
		repo, err := open()
		if err != nil {
			return nil, err
		}
		return k.itemsIn(ctx, repo, files, rec, root)
	}

	gone := map[uint64]map[string]bool{} // digests of files, by record
	return func(path string) (bool, error) {
		rec := k.cutRecordOfText(path)
		if rec == nil {
			return k.wasDestroyed(id, path)
		}
		if gone[rec.GetSeq()] == nil {
			items, err := itemsOf(rec)
			if isUnreached(ctx, err) {
				return false, err
			}
			gone[rec.GetSeq()] = destroyedFiles(rec, items)
		}
		at, _ := snapshotpath.Parse(path)
		return gone[rec.GetSeq()][at.Below], nil
	}
}

// destroyedFiles returns the digests of the files that only destroyed items of a record have.
func destroyedFiles(rec *registrypb.Record, items []*item.Item) map[string]bool {
	gone := map[string]bool{}
	for i, it := range items {
		stays := !it.Accompanying && registry.ItemDestroyedAt(rec, i+1) == 0
		for _, f := range it.Files {
			if soFar, seen := gone[f.SHA256]; soFar || !seen {
				gone[f.SHA256] = !stays
			}
		}
	}
	return gone
}

// recordAt returns the record whose bag, item list, text or corrections a path names.
func (k *Repositories) recordAt(at snapshotpath.Path) (*registrypb.Record, error) {
	state := k.ledger.State()
	if at.Number != "" {
		return state.RecordByNumber(at.Number)
	}

	for _, authority := range state.Kept(k.cfg.Centre) {
		records, err := state.RecordsBySubmission(authority, at.Submission)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if at.Ordinal < len(records) {
			return records[at.Ordinal], nil
		}
	}
	return nil, registry.ErrNotFound
}
