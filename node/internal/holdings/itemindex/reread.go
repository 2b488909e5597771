package itemindex

import (
	"context"
	"database/sql"
	"errors"
	"time"
)

// rereadSchema is added to an index of any schema. reread has the items with pages that only Tesseract has read. They are not pending,
// so nobody waits for them. One that a better engine has tried for the last time stays in it, and is [never] due.
const rereadSchema = `
CREATE TABLE IF NOT EXISTS reread (id INTEGER PRIMARY KEY, due INTEGER NOT NULL, failures INTEGER NOT NULL);
CREATE INDEX IF NOT EXISTS reread_due ON reread (due, id);
`

// NextReread returns items of some units, or of any, that a better engine should read again.
func (x *Index) NextReread(ctx context.Context, units []string, now time.Time, limit int) ([]Extraction, error) {
	found, err := view(ctx, x, func(tx *sql.Tx) ([]Extraction, error) {
		return extractions(ctx, tx, `SELECT id, r.failures, json, 0, 0, 0, 0, 0 FROM reread r CROSS JOIN scanned USING (id) CROSS JOIN item USING (id)
			WHERE r.due <= ?2 AND waiting = 0 AND `+ofUnits+` ORDER BY r.due, id LIMIT ?3`, jsonOf(units), now.UnixMilli(), limit)
	})
	for i := range found {
		found[i].Reread = true
	}
	return found, err
}

// NoteReread postpones an item from [Index.NextReread] until its RetryAt, or for good. Its text is then extracted again, and is found meanwhile.
func (x *Index) NoteReread(ctx context.Context, d Extraction) error {
	due := int64(never)
	if !d.RetryAt.IsZero() {
		due = d.RetryAt.UnixMilli()
	}

	return x.update(ctx, func(w *writer) error {
		var e entry
		err := w.tx.QueryRow(selectEntry+"i.id = ? AND i.id IN (SELECT id FROM reread)", d.key()).Scan(e.fields()...)
		if errors.Is(err, sql.ErrNoRows) { // its text was deleted meanwhile
			return nil
		}
		if err != nil {
			return err
		}

		w.exec("UPDATE reread SET due = ?, failures = ? WHERE id = ?", due, d.Failures, e.key)
		if !e.pending {
			w.makePending(&e)
		}
		return nil
	})
}

func (w *writer) putReread(e *entry, d Extraction) {
	if d.ByTesseract > 0 {
		w.exec("INSERT OR IGNORE INTO reread VALUES (?, 0, 0)", e.key)
	} else {
		w.exec("DELETE FROM reread WHERE id = ?", e.key)
	}
}
