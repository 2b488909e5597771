package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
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
	return readItemList(ctx, repo, snapshot, rec, root)
}

// RegisteredItems returns the files of each item in a record's list. If the order that has replaced the list's snapshot is lost, it
// reads an earlier form of that snapshot.
func (k *Repositories) RegisteredItems(ctx context.Context, rec *registrypb.Record) ([]*item.Item, error) {
	root, err := k.ledger.State().ItemRootOf(rec.GetSeq())
	if err != nil {
		return nil, err
	}
	own, err := k.Readable(ctx, root.GetRepository())
	if err != nil {
		return nil, err
	}
	return k.itemsIn(ctx, own.Repo, own.Files, rec, root)
}

func (k *Repositories) itemsIn(ctx context.Context, repo *repository.Repository, files volumes.Files, rec *registrypb.Record, root *registrypb.ItemRoot) (
	[]*item.Item, error) {
	orders, err := k.ledger.State().Releases(root.GetRepository())
	if err != nil {
		return nil, err
	}
	forms := []string{root.GetSnapshot()}
	for _, x := range slices.Backward(orders) {
		for _, m := range x.GetMoved() {
			if slices.Contains(forms, m.GetTo()) {
				forms = append(forms, m.GetFrom())
			}
		}
	}

	failed := fs.ErrNotExist
	for _, form := range forms {
		name, _ := chunkstore.ParseName("snapshots/" + form) // the registry has checked its form
		if _, err := files.Stat(name); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		_, items, err := readItemList(ctx, repo, name.ID, rec, root)
		if err == nil || isUnreached(ctx, err) {
			return items, err
		}
		failed = err
	}
	return nil, fmt.Errorf("item list of %s: %w: %w", rec.GetNumber(), failed, rpc.ErrLost)
}

func readItemList(ctx context.Context, repo *repository.Repository, snapshot digest.Digest, rec *registrypb.Record, root *registrypb.ItemRoot) (
	text []byte, items []*item.Item, _ error) {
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
