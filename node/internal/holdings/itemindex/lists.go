package itemindex

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"dengbei/registry/item"
)

// List names a registered item list by the positions of its record and its root in the log.
type List struct{ Record, Root uint64 }

// Waiting returns lists that are registered, not indexed and not postponed beyond now, newest first.
func (x *Index) Waiting(ctx context.Context, now time.Time, limit int) ([]List, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]List, error) {
		var lists []List
		for _, due := range []string{"due = 0 ORDER BY w.seq DESC", "due BETWEEN 1 AND ?1 ORDER BY due"} {
			more, err := collect(ctx, tx, func(l *List) []any { return []any{&l.Record, &l.Root} },
				"SELECT w.seq, root FROM waiting w CROSS JOIN record r USING (seq) WHERE w.seq NOT IN purging AND "+due+" LIMIT ?2",
				now.UnixMilli(), limit-len(lists))
			if err != nil {
				return nil, err
			}
			lists = append(lists, more...)
		}
		return lists, nil
	})
}

// Postpone has a list that could not be read wait until a time. The zero time makes it due at once.
func (x *Index) Postpone(ctx context.Context, record uint64, until time.Time) error {
	return x.update(ctx, func(w *writer) error {
		w.exec("UPDATE waiting SET due = ? WHERE seq = ? AND due IS NOT NULL", max(until.UnixMilli(), 0), record)
		w.exec("UPDATE corrected SET due = ? WHERE seq = ?", max(until.UnixMilli(), 0), record)
		return nil
	})
}

// Add indexes the metadata of a waiting list. read calls add for each item in order; if it fails, nothing is kept. A list that no
// longer waits is ignored.
func (x *Index) Add(ctx context.Context, list List, read func(add func(item.ID, Row) error) error) error {
	return x.update(ctx, func(w *writer) error {
		e := entry{sortable: true}
		err := w.tx.QueryRow(`SELECT r.unit, w.unit, r.seq NOT IN ended FROM waiting w CROSS JOIN record r USING (seq)
			WHERE w.seq = ? AND root = ? AND w.seq NOT IN purging`, list.Record, list.Root).Scan(&e.unit, &e.keeper, &e.counted)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		if err != nil {
			return err
		}
		withheld, err := column[key](context.WithoutCancel(ctx), w.tx, "SELECT id FROM question WHERE id BETWEEN ? AND ?",
			keyOf(list.Record, 0), keyOf(list.Record, maxOrdinal))
		if err != nil {
			return err
		}
		years, inForce := map[int]bool{}, e.counted
		err = read(func(id item.ID, it Row) error {
			if it.Accompanying {
				return nil
			}
			if id.Ordinal < 1 || id.Ordinal > maxOrdinal {
				return fmt.Errorf("item %s: the index holds at most %d items of a record", id, maxOrdinal)
			}
			if year, err := strconv.Atoi(it.Date[:min(len(it.Date), len(yearLayout))]); err == nil && !years[year] {
				years[year] = true
				w.exec("INSERT OR IGNORE INTO date_year VALUES (?)", year)
			}
			e.key, e.item, e.Standing, e.pending = keyOf(list.Record, id.Ordinal), it.Item, it.Standing, len(it.Files) > 0
			e.counted = (inForce || w.isLeftOut(e.key)) && !slices.Contains(withheld, e.key)
			return errors.Join(w.insert(&e), ctx.Err())
		})
		w.exec("DELETE FROM waiting WHERE seq = ?", list.Record)
		if err != nil {
			return err
		}
		w.refreshRenditions(keyOf(list.Record, 0), keyOf(list.Record, 0)) // those that matched no item without this list
		return w.refreshScanned(list.Record)
	})
}

func (w *writer) insert(e *entry) error {
	e.item.Correction = nil // former descriptions are not searched
	stored, err := e.marshal()
	if err != nil {
		return err
	}
	w.exec("INSERT INTO item (id, json, outdated, stale, sortable) VALUES (?, ?, 0, 0, 1)", e.key, stored)
	w.sortKeys(insertSortKeys, e)
	w.exec("INSERT INTO metadata_terms (rowid, terms) VALUES (?, ?)", e.key, e.terms(""))
	if e.pending {
		w.exec("INSERT INTO pending VALUES (?, 0, 0)", e.key)
	}
	w.count(e, 1)
	w.link(e)
	return w.err
}

// purgeBatch is small because a secure deletion rewrites a page for each term, and new lists wait meanwhile.
const purgeBatch = 32

// Purge deletes some items of destroyed records and replaced lists, and reports whether there were any. Once it reports none, the
// files hold nothing of them.
func (x *Index) Purge(ctx context.Context) (more bool, err error) {
	seqs, err := view(ctx, x, func(tx *sql.Tx) ([]uint64, error) { return column[uint64](ctx, tx, "SELECT seq FROM purging LIMIT 1") })
	if err != nil {
		return false, err
	}
	if len(seqs) == 0 {
		return x.RenewKeys(ctx)
	}
	seq, empty := seqs[0], false
	err = x.update(ctx, func(w *writer) error {
		entries, err := collect(context.WithoutCancel(ctx), w.tx, (*entry).fields,
			selectEntry+"i.id BETWEEN ? AND ? AND r.seq IN purging ORDER BY i.id LIMIT ?", keyOf(seq, 0), keyOf(seq, maxOrdinal), purgeBatch)
		for i := 0; i < len(entries) && err == nil; i++ {
			err = w.delete(&entries[i])
		}
		empty = len(entries) == 0
		return err
	})
	if err == nil && empty { // the record stays marked until the WAL is empty too, so that a crash repeats this
		if err = x.truncateWAL(); err == nil {
			err = x.update(ctx, func(w *writer) error {
				w.exec("DELETE FROM purging WHERE seq = ?", seq)
				w.exec(countDeletion)
				return nil
			})
		}
	}
	if err != nil {
		return false, fmt.Errorf("delete the items of the record at %d from the index: %w", seq, err)
	}
	return true, nil
}

func (w *writer) delete(e *entry) error {
	if e.joined != nil {
		w.replaceTerms("text_terms", e.key, w.textTerms(e), "")
		w.exec("DELETE FROM joined_text WHERE id = ?", e.key)
	}
	w.setText(e, "", false)
	w.exec("INSERT INTO metadata_terms (metadata_terms, rowid, terms) VALUES ('delete', ?, ?)", e.key, e.terms(""))
	w.sortKeys(deleteSortKeys, e)
	w.exec("DELETE FROM item WHERE id = ?", e.key)
	return w.err
}
