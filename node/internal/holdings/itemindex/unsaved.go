package itemindex

import (
	"context"
	"database/sql"
	"time"
)

// unsavedSchema is added to an index of any schema. unsaved has the items that OCR has finished, until their text was seen in a backup.
const unsavedSchema = `
CREATE TABLE IF NOT EXISTS unsaved (id INTEGER PRIMARY KEY, due INTEGER NOT NULL);
CREATE INDEX IF NOT EXISTS unsaved_due ON unsaved (due, id);
CREATE TABLE IF NOT EXISTS unsaved_losses (losses INTEGER PRIMARY KEY);
`

const queueAllRead = "INSERT OR REPLACE INTO unsaved SELECT id, 0 FROM scanned WHERE waiting = 0 AND id IN (SELECT id FROM read_file)"

// Unsaved returns items whose recognised text may be in no backup. It leaves out those that are withheld, or postponed beyond now.
func (x *Index) Unsaved(ctx context.Context, now time.Time, limit int) ([]Extraction, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]Extraction, error) {
		return extractions(ctx, tx, `SELECT id, 0, json, 0, 0, 0, 0, 0 FROM unsaved CROSS JOIN item USING (id)
			WHERE due <= ? AND id NOT IN (SELECT id FROM question) ORDER BY due, id LIMIT ?`, now.UnixMilli(), limit)
	})
}

// NoteSaved takes items from [Index.Unsaved] off that list, or postpones them until their RetryAt.
func (x *Index) NoteSaved(ctx context.Context, items []Extraction) error {
	return x.update(ctx, func(w *writer) error {
		for _, e := range items {
			if e.RetryAt.IsZero() {
				w.exec("DELETE FROM unsaved WHERE id = ?", e.key())
			} else {
				w.exec("UPDATE unsaved SET due = ? WHERE id = ?", e.RetryAt.UnixMilli(), e.key())
			}
		}
		return nil
	})
}

// NoteLosses is told how many files the centre's repositories have ever lost. When that changes, all recognised text counts as unsaved.
func (x *Index) NoteLosses(ctx context.Context, files int) error {
	known, err := view(ctx, x, func(tx *sql.Tx) (n int, err error) {
		err = tx.QueryRow("SELECT ifnull(max(losses), 0) FROM unsaved_losses").Scan(&n)
		return n, err
	})
	if err != nil || known == files {
		return err
	}

	return x.update(ctx, func(w *writer) error {
		w.exec(queueAllRead)
		w.exec("DELETE FROM unsaved_losses")
		w.exec("INSERT INTO unsaved_losses VALUES (?)", files)
		return nil
	})
}
