package itemindex

import (
	"context"
	"database/sql"
)

// Values of record.destroyed.
const (
	kept     = 0
	withheld = 2 // blocked or purged
)

// Withhold hides the items of a blocked record at once, and leaves their deletion to [Index.Purge]. Without blocked it has them indexed
// again. It writes only if that changes something, and ignores a record that the index has not seen.
func (x *Index) Withhold(ctx context.Context, seq uint64, blocked bool) error {
	from := withheld
	if blocked {
		from = kept
	}
	changes := func(tx *sql.Tx) (yes bool, err error) {
		err = tx.QueryRow("SELECT EXISTS (SELECT 1 FROM record WHERE seq = ? AND destroyed = ?)", seq, from).Scan(&yes)
		return yes, err
	}
	if yes, err := view(ctx, x, changes); err != nil || !yes {
		return err
	}
	return x.update(ctx, func(w *writer) error {
		if yes, err := changes(w.tx); err != nil || !yes {
			return err
		}
		if blocked {
			err := w.discard(seq)
			w.exec("UPDATE record SET destroyed = ? WHERE seq = ?", withheld, seq)
			w.exec("DELETE FROM waiting WHERE seq = ?", seq)
			return err
		}
		w.exec("UPDATE record SET destroyed = ? WHERE seq = ?", kept, seq)
		w.exec("INSERT OR REPLACE INTO waiting SELECT seq, "+keeperOf+", 0, iif(root IS NULL, NULL, 0) FROM record r WHERE seq = ?", seq)
		return nil
	})
}

// Holds reports whether the index's files may have something of a record's items.
func (x *Index) Holds(ctx context.Context, seq uint64) (bool, error) {
	return view(ctx, x, func(tx *sql.Tx) (holds bool, err error) {
		// Its later versions may have had its text.
		err = tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM purging WHERE seq >= ?) OR EXISTS (SELECT 1 FROM item WHERE id BETWEEN ? AND ?)
			OR (SELECT deletions > 0 FROM stale_keys)`,
			seq, keyOf(seq, 0), keyOf(seq, maxOrdinal)).Scan(&holds)
		return holds, err
	})
}
