package storage

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storedbag"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// cutAgain takes out of a stranded record what each disposal of its items took out, and adds their notes. The registered list goes
// into the new snapshot: the orders count in its ordinals, and the rest of the bag would not give it again.
func (k *Repositories) cutAgain(ctx context.Context, all *repository.Repository, x *stranded, rec *registrypb.Record) error {
	text, items, err := k.registeredList(ctx, all, x, rec)
	if err != nil {
		return fmt.Errorf("item list: %w", err)
	}
	x.paths = append(x.paths, snapshotpath.ItemListOf(rec))
	x.root.at(snapshotpath.ItemListOf(rec)).content = text

	bag, gone := snapshotpath.BagOf(rec)+"/", map[uint32]bool{}
	for _, v := range rec.GetItemVerdicts() {
		if v.GetDestroyedAtMillis() == 0 {
			continue
		}
		sums := storedbag.FilesToDestroy(items, v.GetOrdinals(), func(ordinal uint32) bool { return gone[ordinal] })
		for path := range sums {
			x.root.at(bag + path).drop = true
		}
		x.root.at(bag + item.NoteName(v.GetAppraisal())).content = item.FormatNote(v.GetAppraisal(), sums)

		for _, ordinal := range v.GetOrdinals() {
			gone[ordinal] = true
		}
	}
	return nil
}

// registeredList reads a stranded record's item list, and compares it with the root in the log.
func (k *Repositories) registeredList(ctx context.Context, repo *repository.Repository, x *stranded, rec *registrypb.Record) (
	text []byte, items []*item.Item, _ error) {
	root, err := k.ledger.State().ItemRootOf(rec.GetSeq())
	if err != nil {
		return nil, nil, err
	}
	snapshot := x.from.ID
	if root.GetSnapshot() != x.lost { // it was made later than its record
		if snapshot, err = digest.Parse(root.GetSnapshot()); err != nil {
			return nil, nil, err
		}
	}
	if root.GetRepository() != rec.GetRepository() {
		other, err := k.Readable(ctx, root.GetRepository())
		if err != nil {
			return nil, nil, err
		}
		repo = other.Repo
	}

	f, err := restore.OpenFile(ctx, repo, snapshot, snapshotpath.ItemListOf(rec))
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()

	var read bytes.Buffer
	tree, err := item.Read(io.TeeReader(f, &read), func(_ int, line []byte) error {
		it, err := item.Parse(line)
		if err == nil {
			items = append(items, &item.Item{Files: it.Files, Accompanying: it.Accompanying})
		}
		return err
	})
	if err == nil && tree.Root() != [32]byte(root.GetRoot()) {
		err = digest.ErrMismatch
	}
	return read.Bytes(), items, err
}
