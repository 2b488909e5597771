package itemindex

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Corrected items are changed in place, which keeps their text, and keeps the record's other items searchable.

// correctionSchema is added to an index of any schema. It has the records whose newest corrections are not indexed yet.
const correctionSchema = `
CREATE TABLE IF NOT EXISTS corrected (seq INTEGER PRIMARY KEY, root INTEGER NOT NULL, due INTEGER NOT NULL);
`

func (w *writer) noteCorrections(s span) error {
	for _, list := range s.corrected {
		if !slices.Contains(s.centres, list.GetAuthority()) {
			continue
		}
		w.exec("INSERT OR REPLACE INTO corrected VALUES (?, ?, 0)", list.GetRecord(), list.GetSeq())

		// These are closed as far as possible until the list is read, which may fail.
		for _, ordinal := range list.GetClosed() {
			err := w.change(keyOf(list.GetRecord(), int(ordinal)), func(it *item.Item) { it.TradeSecret, it.Restricted = true, true })
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func awaitsCorrections(tx *sql.Tx, unseen span) (awaits bool, _ error) {
	own := func(list *registrypb.Corrections) bool { return slices.Contains(unseen.centres, list.GetAuthority()) }
	err := tx.QueryRow("SELECT EXISTS (SELECT 1 FROM corrected)").Scan(&awaits)
	return awaits || slices.ContainsFunc(unseen.corrected, own), err
}

// WaitingCorrections returns lists of corrections that are not indexed, and not postponed beyond now.
func (x *Index) WaitingCorrections(ctx context.Context, now time.Time, limit int) ([]List, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]List, error) {
		return collect(ctx, tx, func(l *List) []any { return []any{&l.Record, &l.Root} },
			"SELECT seq, root FROM corrected WHERE due <= ? ORDER BY root DESC LIMIT ?", now.UnixMilli(), limit)
	})
}

// Correct takes a list of corrections off those that wait. items are its record's corrected items by ordinal.
func (x *Index) Correct(ctx context.Context, list List, items map[int]*item.Item) error {
	left := slices.Sorted(maps.Keys(items))
	for done := false; !done; {
		err := x.update(ctx, func(w *writer) error {
			for ; len(left) > 0 && !w.full(); left = left[1:] {
				if err := w.change(keyOf(list.Record, left[0]), func(it *item.Item) { *it = *items[left[0]] }); err != nil {
					return err
				}
			}
			if done = len(left) == 0; done {
				w.exec("DELETE FROM corrected WHERE seq = ? AND root = ?", list.Record, list.Root)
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
func (w *writer) change(k key, edit func(*item.Item)) error {
	var old entry
	err := w.tx.QueryRow(selectEntry+"i.id = ? AND r.seq NOT IN purging", k).Scan(old.fields()...)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}

	e := old
	edit(&e.item)
	e.item.Correction = nil
	if year, err := strconv.Atoi(e.item.Date[:min(len(e.item.Date), len(yearLayout))]); err == nil {
		w.exec("INSERT OR IGNORE INTO date_year VALUES (?)", year)
	}
	return w.redescribe(&old, &e)
}

// redescribe replaces the description of an item.
func (w *writer) redescribe(old, e *entry) error {
	stored, err := json.Marshal(&e.item)
	if err != nil {
		return err
	}

	w.count(old, -1)
	w.sortKeys(deleteSortKeys, old)
	w.exec("UPDATE item SET json = ? WHERE id = ?", stored, e.key)
	w.replaceTerms("metadata_terms", e.key, old.terms(""), e.terms(""))
	if text := w.text(e); text != "" {
		w.replaceTerms("text_terms", e.key, old.terms(text), e.terms(text))
	}
	w.sortKeys(insertSortKeys, e)
	w.count(e, 1)
	return w.err
}
