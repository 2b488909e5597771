package itemindex

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
)

// DropText deletes the text of some items of a record, and leaves their metadata. Once it returns nil, the files hold nothing of that text
// but single terms, which [Index.RenewKeys] takes out.
func (x *Index) DropText(ctx context.Context, record uint64, ordinals []uint32) error {
	var err error
	for some := range slices.Chunk(ordinals, purgeBatch) {
		if err = x.update(ctx, func(w *writer) error { return w.dropText(record, some) }); err != nil {
			break
		}
	}
	if err == nil {
		err = x.truncateWAL()
	}
	if err != nil {
		return fmt.Errorf("delete the text of items of the record at %d from the index: %w", record, err)
	}
	return nil
}

func (w *writer) dropText(record uint64, ordinals []uint32) error {
	for _, ordinal := range ordinals {
		var e entry
		err := w.tx.QueryRow(selectEntry+"i.id = ?", keyOf(record, int(ordinal))).Scan(e.fields()...)
		if errors.Is(err, sql.ErrNoRows) {
			continue
		}
		if err != nil {
			return err
		}
		if e.hasText || !e.Destroyed { // this is repeated after each start
			w.exec(countDeletion)
		}
		w.dropScans(e.key, e.key)
		w.setText(&e, "", false)
		if err := w.change(e.key, func(r *Row) { r.Destroyed = true }); err != nil { // which drops the text of its renditions from it
			return err
		}
	}
	return nil
}

// ExtractAgain takes the text of some items of a record out of searches, and makes them pending.
func (x *Index) ExtractAgain(ctx context.Context, record uint64, ordinals []int) error {
	return x.update(ctx, func(w *writer) error {
		for _, ordinal := range ordinals {
			var e entry
			err := w.tx.QueryRow(selectEntry+"i.id = ? AND r.seq NOT IN purging", keyOf(record, ordinal)).Scan(e.fields()...)
			if errors.Is(err, sql.ErrNoRows) {
				continue
			}
			if err != nil {
				return err
			}

			w.dropScans(e.key, e.key)
			w.setText(&e, "", false)
			w.count(&e, -1)
			e.pending = true
			w.count(&e, 1)
			w.exec("INSERT INTO pending VALUES (?, 0, 0)", e.key)
		}
		return nil
	})
}
