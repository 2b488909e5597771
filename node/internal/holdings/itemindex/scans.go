package itemindex

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"
	"time"
)

// scanSchema is added to an index of any schema. scanned has the items with scanned pages, and is the queue of OCR; those that wait in it
// stay pending, but are [never] due there. read_file has the files of which an item has recognised text, so that another item
// with the same file is not read again. An item that somebody has asked for is due at the negated time of that request.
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
CREATE TABLE IF NOT EXISTS read_file (id INTEGER, sha256 TEXT, PRIMARY KEY (id, sha256)) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS read_file_digest ON read_file (sha256, id);
`

const never = math.MaxInt64

// ofUnits keeps the rows of scanned_unit to the units in the first parameter, or to all.
const ofUnits = "(?1 IN ('null', '[]') OR unit IN (SELECT value FROM json_each(?1)))"

// NextScanned returns items of some units, or of any, with pages that wait for OCR and are due: those last asked for, then the newest.
func (x *Index) NextScanned(ctx context.Context, units []string, now time.Time, limit int) ([]Extraction, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]Extraction, error) {
		return extractions(ctx, tx, `SELECT id, failures, json, pages, waiting, unread, file, due < 0 FROM (
			SELECT next.* FROM (SELECT unit FROM scanned_unit WHERE `+ofUnits+`) u CROSS JOIN scanned next
			WHERE next.id IN (SELECT id FROM scanned s WHERE s.unit = u.unit AND s.waiting > 0 AND s.due <= ?2 ORDER BY s.due, s.id LIMIT ?3)
			ORDER BY min(due, 0), id LIMIT ?3
		) CROSS JOIN item USING (id) ORDER BY min(due, 0), id`, jsonOf(units), now.UnixMilli(), limit)
	})
}

// ScanFirst moves an item to the front of the queue of OCR, and reports whether that was a change. Ordinal 0 means all items of the record.
func (x *Index) ScanFirst(ctx context.Context, record uint64, ordinal int, now time.Time) (moved bool, _ error) {
	const inOrder = "id BETWEEN ?1 AND ?2 AND waiting > 0 AND due = 0"
	first, last := keyOf(record, ordinal), keyOf(record, cmp.Or(ordinal, maxOrdinal))
	found, err := view(ctx, x, func(tx *sql.Tx) ([]key, error) {
		return column[key](ctx, tx, "SELECT id FROM scanned WHERE "+inOrder+" LIMIT 1", first, last)
	})
	if len(found) == 0 {
		return false, err
	}

	return true, x.update(ctx, func(w *writer) error {
		w.exec("UPDATE scanned SET due = ?3 WHERE "+inOrder, first, last, -now.UnixMilli())
		return nil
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

// RecordsWithPages returns the oldest few records that have recognised text of a file, but for one record.
func (x *Index) RecordsWithPages(ctx context.Context, sha256 string, except uint64) (records []uint64, _ error) {
	const few = 4
	keys, err := view(ctx, x, func(tx *sql.Tx) ([]key, error) {
		return column[key](ctx, tx, "SELECT id FROM read_file WHERE sha256 = ? ORDER BY id DESC LIMIT ?", sha256, few)
	})
	for _, k := range keys {
		if k.seq() != except {
			records = append(records, k.seq())
		}
	}
	return slices.Compact(records), err
}

// NoteScan counts a page of the item's file e.File as read, unless the item has left the index.
func (x *Index) NoteScan(ctx context.Context, e *Extraction) error {
	return x.update(ctx, func(w *writer) error {
		w.exec("INSERT OR IGNORE INTO read_file SELECT id, ? FROM scanned WHERE id = ?", e.Files[e.File].SHA256, e.key())
		w.exec("UPDATE scanned SET waiting = max(waiting - 1, 1), file = ? WHERE id = ? AND waiting > 0", e.File, e.key())
		return nil // the last page counts when the text is stored
	})
}

// putScanned notes an item's scanned pages, after its text. It stays pending while any wait.
func (w *writer) putScanned(e *entry, d Extraction) {
	w.exec("DELETE FROM scanned WHERE id = ?", e.key)
	w.exec("INSERT INTO scanned VALUES (?, ?, ?, ?, ?, 0, ?, ?)",
		e.key, e.unit, d.Scanned, d.Waiting, d.Unread, max(d.RetryAt.UnixMilli(), 0), d.Failures)
	for _, file := range d.Read {
		w.exec("INSERT OR IGNORE INTO read_file VALUES (?, ?)", e.key, file)
	}
	w.putReread(e, d)
	if d.Waiting == 0 && len(d.Read) > 0 { // a mark on a later page would withhold the earlier ones too
		w.exec("INSERT OR REPLACE INTO unsaved VALUES (?, 0)", e.key)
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
	w.exec("DELETE FROM read_file WHERE id BETWEEN ? AND ?", first, last)
	w.exec("DELETE FROM unsaved WHERE id BETWEEN ? AND ?", first, last)
	w.exec("DELETE FROM reread WHERE id BETWEEN ? AND ?", first, last)
}

// PendingItem returns the work on one item's text and scans, which has no files if nothing is left, and whether the index has the item.
// It fails if the index does not know of the record yet, since it could then keep no question about it.
func (x *Index) PendingItem(ctx context.Context, record uint64, ordinal int) (_ Extraction, indexed bool, _ error) {
	id := keyOf(record, ordinal)
	if err := x.renewItem(ctx, id); err != nil {
		return Extraction{}, false, err
	}

	found, err := view(ctx, x, func(tx *sql.Tx) ([]Extraction, error) {
		const query = "SELECT EXISTS (SELECT 1 FROM item WHERE id = ?) FROM record WHERE seq = ? AND NOT destroyed"
		if err := tx.QueryRow(query, id, record).Scan(&indexed); err != nil {
			return nil, fmt.Errorf("find record %d in the index: %w", record, err)
		}
		return extractions(ctx, tx, `SELECT p.id, ifnull(s.failures, p.failures), i.json, ifnull(s.pages, 0), ifnull(s.waiting, 0),
			ifnull(s.unread, 0), ifnull(s.file, 0), 0
			FROM pending p CROSS JOIN item i ON i.id = p.id LEFT JOIN scanned s ON s.id = p.id AND s.waiting > 0 WHERE p.id = ?`, id)
	})
	if len(found) == 0 {
		return Extraction{}, indexed, err
	}
	return found[0], indexed, err
}
