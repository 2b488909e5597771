package itemlist

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	// unreadPause is how long a record waits that could not be read: its repository may come back.
	unreadPause = 10 * time.Minute
	// makeFor is how long records are read before their lists go into one snapshot.
	makeFor = time.Minute
)

// made is a list that waits for its snapshot.
type made struct {
	record   *registrypb.Record
	file     storage.File
	replaces uint64 // position of the root whose list is lost
}

// MakeSome reads records again that have no list, or whose list is lost, and registers new lists. It returns how many records it looked at.
func (l *Lister) MakeSome(ctx context.Context) (int, error) {
	began := time.Now()
	records := l.queue.due(began, registry.MaxItemRoots)
	if len(records) == 0 {
		return 0, nil
	}
	if ready, err := l.ready(); err != nil || !ready {
		return 0, err
	}
	spool := NewSpool(l.cfg.Path())
	defer spool.Close()
	byClass, looked := map[string][]made{}, 0
	for _, seq := range records {
		if time.Since(began) > makeFor {
			break
		}
		if err := l.repos.Urgent.Wait(ctx); err != nil {
			return 0, err
		}
		looked++
		switch m, err := l.list(ctx, spool, seq); {
		case ctx.Err() != nil:
			return 0, ctx.Err()
		case err != nil:
			if rec, _ := l.ledger.State().RecordBySeq(seq); !storage.KnownAbsent(rec, err) {
				l.log.Warn("the items of a record are listed later", "seq", seq, "err", err)
			}
			l.queue.postpone(seq, time.Now().Add(unreadPause))
		case m == nil:
			l.queue.made(seq)
		default:
			byClass[m.record.GetClass()] = append(byClass[m.record.GetClass()], *m)
		}
	}
	for class, lists := range byClass {
		if err := l.store(ctx, class, lists); err != nil {
			return 0, err
		}
	}
	return looked, nil
}

// list reads a record and writes its list. It returns nil if the record needs none.
func (l *Lister) list(ctx context.Context, spool *Spool, seq uint64) (*made, error) {
	state := l.ledger.State()
	rec, err := state.RecordBySeq(seq)
	if err != nil || storage.NotDestroyed(rec) != nil {
		return nil, err
	}
	m := &made{record: rec}
	if root, err := state.ItemRootOf(seq); err == nil {
		if _, _, err := l.readRegistered(ctx, rec, func(int, []byte) error { return nil }); !errors.Is(err, errListLost) {
			return nil, err
		}
		m.replaces = root.GetSeq()
	}
	if len(registry.DestroyedItems(rec)) > 0 { // what is left might give other ordinals
		return nil, fmt.Errorf("the list of record %s cannot be made again without the files of some items: %w", rec.GetNumber(), registry.ErrItemDestroyed)
	}
	if err := l.decided(rec); err != nil {
		return nil, err
	}
	bag, err := l.repos.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	// The list certifies the digests again, so the bytes must still have them.
	if err := l.repos.Whole(ctx, rec, bag.Want); err != nil {
		return nil, err
	}
	record, open, err := Submitted(ctx, bag)
	if err != nil {
		return nil, err
	}
	unit, err := state.Unit(rec.GetRegistrant())
	if err != nil {
		return nil, err
	}
	m.file, err = spool.Add(ctx, snapshotpath.ItemListOf(rec), Origin{UnitFonds: unit.GetFonds(), Imported: rec.GetImport() != nil}, record, open)
	return m, err
}

// store takes lists into one snapshot, reads them back and registers their roots with it.
func (l *Lister) store(ctx context.Context, class string, lists []made) error {
	var files []storage.File
	for _, m := range lists {
		files = append(files, m.file)
	}
	err := l.storage.Append(ctx, class, files, func(repo *repository.Repository, t *storage.Snapshot) (*registrypb.Command, error) {
		var roots []*registrypb.ItemRoot
		for _, m := range lists {
			tree, err := readIn(ctx, repo, t.Snapshot, m.record, nil)
			if err != nil {
				return nil, err
			}
			root, err := l.sign(m.record, tree, m.replaces)
			if err != nil {
				return nil, err
			}
			roots = append(roots, root)
		}
		return l.command(roots, t.Manifest), nil
	})
	if err != nil {
		return err
	}
	for _, m := range lists {
		l.queue.made(m.record.GetSeq())
	}
	return nil
}
