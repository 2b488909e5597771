package itemindex

import (
	"context"
	"database/sql"
	"encoding/json"
	"math"
	"time"

	"dengbei/node/internal/render"
)

// scanSchema is added to an index of any schema. scanned has the items with scanned pages, and is the queue of OCR; those that wait in it
// stay pending, but are [never] due there. scan has what OCR has read, so that no page is read twice.
const scanSchema = `
CREATE TABLE IF NOT EXISTS scanned (
	id INTEGER PRIMARY KEY, unit TEXT, pages INTEGER, waiting INTEGER, unread INTEGER, file INTEGER, due INTEGER, failures INTEGER
);
CREATE INDEX IF NOT EXISTS scanned_due ON scanned (unit, due, id) WHERE waiting > 0;
CREATE TABLE IF NOT EXISTS scanned_unit (unit TEXT PRIMARY KEY, pages INTEGER, waiting INTEGER) WITHOUT ROWID;
CREATE TRIGGER IF NOT EXISTS scanned_added AFTER INSERT ON scanned BEGIN
	INSERT INTO scanned_unit VALUES (new.unit, new.pages, new.waiting)
	ON CONFLICT DO UPDATE SET pages = pages + new.pages, waiting = waiting + new.waiting;
END;
CREATE TRIGGER IF NOT EXISTS scanned_changed AFTER UPDATE ON scanned BEGIN
	UPDATE scanned_unit SET waiting = waiting + new.waiting - old.waiting WHERE unit = old.unit;
END;
CREATE TRIGGER IF NOT EXISTS scanned_deleted AFTER DELETE ON scanned BEGIN
	UPDATE scanned_unit SET pages = pages - old.pages, waiting = waiting - old.waiting WHERE unit = old.unit;
END;
CREATE TABLE IF NOT EXISTS scan (id INTEGER, sha256 TEXT, place INTEGER, json BLOB, PRIMARY KEY (id, sha256, place));
CREATE INDEX IF NOT EXISTS scan_file ON scan (sha256, id);
`

const never = math.MaxInt64

// firstWithFile is the oldest item with pages of the file whose digest is the first parameter.
const firstWithFile = "(SELECT max(id) FROM scan WHERE sha256 = ?1)"

// ofUnits keeps the rows of scanned_unit to the units in the first parameter, or to all.
const ofUnits = "(?1 IN ('null', '[]') OR unit IN (SELECT value FROM json_each(?1)))"

// NextScanned returns an item of some units, or of any, with pages that wait for OCR and are due: the newest, or none.
func (x *Index) NextScanned(ctx context.Context, units []string, now time.Time) ([]Extraction, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]Extraction, error) {
		return extractions(ctx, tx, `SELECT id, failures, json, pages, waiting, unread, file FROM scanned CROSS JOIN item USING (id) WHERE id = (
			SELECT min((SELECT id FROM scanned s WHERE s.unit = u.unit AND s.waiting > 0 AND due <= ?2 ORDER BY due, id LIMIT 1))
			FROM scanned_unit u WHERE `+ofUnits+")", jsonOf(units), now.UnixMilli())
	})
}

// ScannedPages counts the scanned pages of some units, or of all, and those of them that wait for OCR.
func (x *Index) ScannedPages(ctx context.Context, units []string) (pages, waiting uint64, _ error) {
	counts, err := view(ctx, x, func(tx *sql.Tx) (n [2]uint64, err error) {
		err = tx.QueryRow("SELECT ifnull(sum(pages), 0), ifnull(sum(waiting), 0) FROM scanned_unit WHERE "+ofUnits, jsonOf(units)).Scan(&n[0], &n[1])
		return n, err
	})
	return counts[0], counts[1], err
}

// Scans returns what OCR has read of a file with a digest: for this item, or else for another that has the same file.
func (x *Index) Scans(ctx context.Context, e *Extraction, sha256 string) ([]render.Scan, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]render.Scan, error) {
		return collect(ctx, tx, func(s *render.Scan) []any { return []any{inJSON[render.Scan]{s}} },
			"SELECT json FROM scan WHERE sha256 = ?1 AND id IN (?2, "+firstWithFile+") GROUP BY place", sha256, e.key())
	})
}

// KeepScan stores a page of the item's file e.File, unless the item has left the index.
func (x *Index) KeepScan(ctx context.Context, e *Extraction, s render.Scan) error {
	stored, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return x.update(ctx, func(w *writer) error {
		w.exec("INSERT OR IGNORE INTO scan SELECT id, ?, ?, ? FROM scanned WHERE id = ?", e.Files[e.File].SHA256, s.Index, stored, e.key())
		w.exec("UPDATE scanned SET waiting = max(waiting - 1, 1), file = ? WHERE id = ?", e.File, e.key())
		return nil // the last page counts when the text is stored
	})
}

// putScanned notes an item's scanned pages, after its text. It stays pending while any wait.
func (w *writer) putScanned(e *entry, d Extraction) {
	w.exec("DELETE FROM scanned WHERE id = ?", e.key)
	w.exec("INSERT INTO scanned VALUES (?, ?, ?, ?, ?, 0, ?, ?)",
		e.key, e.unit, d.Scanned, d.Waiting, d.Unread, max(d.RetryAt.UnixMilli(), 0), d.Failures)
	for _, f := range d.Files { // the item that it has them from may be destroyed first
		w.exec("INSERT OR IGNORE INTO scan SELECT ?2, sha256, place, json FROM scan WHERE sha256 = ?1 AND id = "+firstWithFile, f.SHA256, e.key)
	}
	if d.Waiting > 0 {
		w.count(e, -1)
		e.pending = true
		w.count(e, 1)
		w.exec("INSERT INTO pending VALUES (?, ?, 0)", e.key, never)
	}
}

func (w *writer) dropScans(first, last key) {
	w.exec("DELETE FROM scanned WHERE id BETWEEN ? AND ?", first, last)
	w.exec("DELETE FROM scan WHERE id BETWEEN ? AND ?", first, last)
}
