package itemindex

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"dengbei/registry/registrypb"
)

// Corrected items are changed in place, which keeps their text, and keeps the record's other items searchable.

// correctionSchema is added to an index of any schema. It has the records that are to be read again: see [writer.refresh].
// only_corrected counts like root, but only a record's own corrections. While the two agree, nothing else has changed its rows.
const correctionSchema = `
CREATE TABLE IF NOT EXISTS corrected (seq INTEGER PRIMARY KEY, root INTEGER NOT NULL, due INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS only_corrected (seq INTEGER PRIMARY KEY, root INTEGER NOT NULL);
`

func (w *writer) noteCorrections(s span) error {
	for _, list := range s.corrected {
		if !slices.Contains(s.centres, list.GetAuthority()) {
			continue
		}
		w.exec("INSERT OR REPLACE INTO only_corrected SELECT ?1, 0 WHERE ?1 NOT IN (SELECT seq FROM corrected)", list.GetRecord())
		w.exec("UPDATE only_corrected SET root = root + 1 WHERE seq = ?", list.GetRecord())
		w.exec("INSERT INTO corrected VALUES (?, 1, 0) ON CONFLICT DO UPDATE SET root = root + 1, due = 0", list.GetRecord())
		if len(list.GetClosed()) > 0 { // the conversion of a neighbour may have their pages
			w.refreshRenditions(keyOf(list.GetRecord(), 0), keyOf(list.GetRecord(), maxOrdinal))
		}

		for _, ordinal := range list.GetClosed() {
			if err := w.close(keyOf(list.GetRecord(), int(ordinal))); err != nil {
				return err
			}
		}
	}
	return nil
}

// close closes an item and its renditions as far as possible until their lists are read, which may fail.
func (w *writer) close(k key) error {
	keys, err := column[key](context.Background(), w.tx, "SELECT ?1 UNION SELECT id FROM rendition WHERE item IN (?1, ?2)", k, keyOf(k.seq(), 0))
	for i := 0; i < len(keys) && err == nil; i++ {
		err = w.change(keys[i], func(r *Row) { r.TradeSecret, r.Restricted = true, true })
	}
	return err
}

func awaitsCorrections(tx *sql.Tx, unseen span) (awaits bool, _ error) {
	own := func(list *registrypb.Corrections) bool { return slices.Contains(unseen.centres, list.GetAuthority()) }
	err := tx.QueryRow("SELECT EXISTS (SELECT 1 FROM corrected WHERE root > 0)").Scan(&awaits)
	return awaits || slices.ContainsFunc(unseen.corrected, own), err
}

// WaitingCorrections returns the records that are to be read again, and are not postponed beyond now.
func (x *Index) WaitingCorrections(ctx context.Context, now time.Time, limit int) ([]List, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]List, error) {
		return collect(ctx, tx, func(l *List) []any { return []any{&l.Record, &l.Root} },
			"SELECT seq, root FROM corrected WHERE due <= ? ORDER BY root DESC LIMIT ?", now.UnixMilli(), limit)
	})
}

// IsOnlyCorrected reports whether a record waits for its own corrections alone, so that the rows of its other items are right.
func (x *Index) IsOnlyCorrected(ctx context.Context, list List) (bool, error) {
	return view(ctx, x, func(tx *sql.Tx) (only bool, _ error) {
		err := tx.QueryRow("SELECT EXISTS (SELECT 1 FROM only_corrected JOIN corrected USING (seq, root) WHERE seq = ? AND root = ?)",
			list.Record, list.Root).Scan(&only)
		return only, err
	})
}

// Correct takes a record off those that wait to be read again. items are its rows by ordinal.
func (x *Index) Correct(ctx context.Context, list List, items map[int]Row) error {
	left := slices.Sorted(maps.Keys(items))
	for done := false; !done; {
		err := x.update(ctx, func(w *writer) error {
			for ; len(left) > 0 && !w.full(); left = left[1:] {
				if err := w.change(keyOf(list.Record, left[0]), func(r *Row) { *r = items[left[0]] }); err != nil {
					return err
				}
			}
			if done = len(left) == 0; done {
				w.exec("DELETE FROM corrected WHERE seq = ? AND root = ?", list.Record, list.Root)
				w.exec("DELETE FROM only_corrected WHERE seq = ?1 AND ?1 NOT IN (SELECT seq FROM corrected)", list.Record)
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("index the corrections of the record at %d: %w", list.Record, err)
		}
	}
	return nil
}

// change edits an item if the index has it.
func (w *writer) change(k key, edit func(*Row)) error {
	var old entry
	err := w.tx.QueryRow(selectEntry+"i.id = ? AND r.seq NOT IN purging", k).Scan(old.fields()...)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}

	row := Row{old.item, old.Standing}
	edit(&row)
	e := old
	e.item, e.Standing = row.Item, row.Standing
	e.item.Correction = nil

	before, errBefore := old.marshal()
	after, err := e.marshal()
	if err := errors.Join(errBefore, err); err != nil || bytes.Equal(before, after) {
		return err
	}

	w.touch(&old)
	w.link(&e)
	w.unjoined[k] = true
	w.refreshRenditions(k, k)
	if year, err := strconv.Atoi(e.item.Date[:min(len(e.item.Date), len(yearLayout))]); err == nil {
		w.exec("INSERT OR IGNORE INTO date_year VALUES (?)", year)
	}
	if err := w.redescribe(&old, &e); err != nil {
		return err
	}

	if !slices.Equal(old.ReplacedFiles, e.ReplacedFiles) {
		w.extractAgain(&e)
	}
	return w.err
}

// redescribe replaces the description of an item.
func (w *writer) redescribe(old, e *entry) error { return w.replaceRow(old, e, w.textTerms(old)) }

func (w *writer) replaceRow(old, e *entry, oldTextTerms string) error {
	stored, err := e.marshal()
	if err != nil {
		return err
	}

	w.count(old, -1)
	w.sortKeys(deleteSortKeys, old)
	w.exec("UPDATE item SET json = ? WHERE id = ?", stored, e.key)
	w.replaceTerms("metadata_terms", e.key, old.terms(""), e.terms(""))
	w.replaceTerms("text_terms", e.key, oldTextTerms, w.textTerms(e))
	w.sortKeys(insertSortKeys, e)
	w.count(e, 1)
	return w.err
}
