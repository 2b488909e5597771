package itemindex

import (
	"context"
	"database/sql"
	"fmt"
	"path"
	"slices"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dengbei/registry/item"
)

// An index of an earlier schema is renewed in place, so that it answers meanwhile and deletions have one file to reach. Its items are stale
// until they are made pending, and keep their text until it is extracted again. Those of schema 1 are also outdated until their terms are
// folded anew. Those before schema 4 get their sort keys.

// schema2 is added to [schema]. It reads no item. renew_from is the key at which stale items may begin, or NULL.
const schema2 = `
ALTER TABLE progress ADD COLUMN renew_from INTEGER;
ALTER TABLE item ADD COLUMN outdated INTEGER DEFAULT 1;
ALTER TABLE tally ADD COLUMN partial INTEGER DEFAULT 0;
CREATE TABLE partial (id INTEGER PRIMARY KEY);
`

// schema3 is added to [schema2], for readers that find more text in documents.
const schema3 = `
ALTER TABLE item ADD COLUMN stale INTEGER DEFAULT 1;
UPDATE tally SET pending = items, texts = 0, partial = 0 WHERE depth = 0;
`

// schema4 is added to [schema3], for sorted lists.
const schema4 = `
ALTER TABLE item ADD COLUMN sortable INTEGER DEFAULT 0;
CREATE TABLE sorted (field INTEGER, branch INTEGER, value BLOB, id INTEGER, PRIMARY KEY (field, branch, value)) WITHOUT ROWID;
`

// schema5 has each record looked at for renditions, appraised terms and term codes. No text is extracted again.
const schema5 = `
INSERT OR IGNORE INTO corrected SELECT seq, 0, 0 FROM record WHERE NOT destroyed AND seq NOT IN (SELECT seq FROM waiting);
`

// schema6 makes all items stale again, for readers that find more pages and keep the order of text. Renaming the column rewrites no row.
const schema6 = "ALTER TABLE item RENAME stale TO stale_in_schema3;" + schema3

// queueRereading is for every earlier schema, all of whose recognised text is Tesseract's.
const queueRereading = "INSERT OR IGNORE INTO reread SELECT DISTINCT id, 0, 0 FROM read_file;"

func (x *Index) format1() string {
	return fmt.Sprintf("1 %s %s %s", unicode.Version, norm.Version, x.opts.Extraction)
}

func (x *Index) upgrade(tx *sql.Tx, missing string) error {
	if missing != "" {
		missing += "UPDATE progress SET renew_from = 0;"
	}
	_, err := tx.Exec(missing+schema5+queueRereading+"UPDATE progress SET format = ?", x.format(schemaVersion))
	return err
}

func renewing(tx *sql.Tx) (yes bool, err error) {
	err = tx.QueryRow("SELECT renew_from IS NOT NULL FROM progress").Scan(&yes)
	return yes, err
}

// New lists and deletions wait for one batch.
const (
	renewBatch = 256
	renewTime  = 250 * time.Millisecond
)

// Renew renews some stale items, newest record first, and reports whether there may be more.
func (x *Index) Renew(ctx context.Context) (more bool, err error) {
	if more, err = view(ctx, x, renewing); err != nil || !more {
		return false, err
	}
	err = x.update(ctx, func(w *writer) error {
		began := time.Now()
		entries, err := collect(context.WithoutCancel(ctx), w.tx, (*entry).fields,
			selectEntry+"i.id >= (SELECT renew_from FROM progress) AND r.seq NOT IN purging ORDER BY i.id LIMIT ?", renewBatch)
		var next sql.NullInt64
		for i := 0; i < len(entries) && !w.full() && (i == 0 || time.Since(began) < renewTime); i++ {
			w.renew(&entries[i])
			w.makeSortable(&entries[i])
			next = sql.NullInt64{Int64: int64(entries[i].key) + 1, Valid: true}
		}
		w.exec("UPDATE progress SET renew_from = ?", next)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("renew the item index: %w", err)
	}
	return true, nil
}

// renewItem renews one item out of turn, if it is stale.
func (x *Index) renewItem(ctx context.Context, id key) error {
	stale := func(tx *sql.Tx) ([]entry, error) {
		return collect(context.WithoutCancel(ctx), tx, (*entry).fields, selectEntry+"i.id = ? AND i.stale AND r.seq NOT IN purging", id)
	}
	if found, err := view(ctx, x, stale); len(found) == 0 {
		return err
	}

	return x.update(ctx, func(w *writer) error {
		found, err := stale(w.tx)
		for i := range found {
			w.renew(&found[i])
		}
		return err
	})
}

// isImage reports a file that is read as before, unless that had failed.
func isImage(f item.File) bool {
	return slices.Contains([]string{"tiff", "jpeg", "jp2", "png", "gif", "bmp"}, format(path.Ext(f.Path)))
}

func (w *writer) makeSortable(e *entry) {
	if e.sortable {
		return
	}
	w.count(e, -1)
	e.sortable = true
	w.count(e, 1)
	w.sortKeys(insertSortKeys, e)
	w.exec("UPDATE item SET sortable = 1 WHERE id = ?", e.key)
}

func (w *writer) renew(e *entry) {
	if !e.stale {
		return
	}
	old := *e
	e.stale, e.outdated = false, false
	isUnchanged := func(f item.File) bool { return isImage(f) && !old.outdated && e.hasText && !e.partial }
	e.pending = e.pending || slices.ContainsFunc(e.item.Files, func(f item.File) bool { return !isUnchanged(f) })
	if old.outdated {
		w.replaceTerms("metadata_terms", e.key, old.terms(""), e.terms(""))
		w.replaceTerms("text_terms", e.key, w.textTerms(&old), w.textTerms(e))
	}
	w.exec("UPDATE item SET stale = 0, outdated = 0 WHERE id = ?", e.key)
	if e.pending {
		w.exec("INSERT OR IGNORE INTO pending VALUES (?, 0, 0)", e.key)
	}
	w.count(&old, -1)
	w.count(e, 1)
}
