package itemindex

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"

	"dengbei/registry/item"
)

// key is an item's rowid. Ascending keys, which FTS5 reads fastest, are the order of hits: newest record first, then by ordinal.
type key int64

const (
	ordinalBits = 24
	maxOrdinal  = 1<<ordinalBits - 1
	maxSeq      = 1<<38 - 1
)

func keyOf(seq uint64, ordinal int) key { return key((maxSeq-seq)<<ordinalBits) | key(ordinal) }

func (k key) seq() uint64  { return maxSeq - uint64(k>>ordinalBits) }
func (k key) ordinal() int { return int(k & maxOrdinal) }

// entry is an item as it is stored.
type entry struct {
	key      key
	number   string // of its record
	unit     string
	keeper   string
	secrets  bool // the keeper may read trade secrets
	item     item.Item
	pending  bool // its text is not extracted yet
	hasText  bool
	partial  bool // its text is not all that its files say
	stale    bool // see [Index.Renew]
	outdated bool // likewise; it is stale too
	sortable bool // it has sort keys, and tallies by term and record; see [Index.Renew]
	counted  bool // it is in the tallies

	Standing
	joined *joined // nil if it is found by its own files alone
}

// selectEntry is followed by a condition on i.id.
var selectEntry = fmt.Sprintf(`SELECT i.id, r.number, r.unit, `+keeperOf+`, `+tradeSecretsOf+`, i.json, i.stale, i.outdated, i.sortable,
	EXISTS (SELECT 1 FROM partial WHERE id = i.id),
	EXISTS (SELECT 1 FROM pending WHERE id = i.id), EXISTS (SELECT 1 FROM text WHERE id = i.id),
	`+notEnded("i.id")+` AND NOT EXISTS (SELECT 1 FROM purging WHERE seq = r.seq)
		AND NOT EXISTS (SELECT 1 FROM question WHERE id = i.id)
	FROM item i CROSS JOIN record r ON r.seq = %d - (i.id >> %d) WHERE `, maxSeq, ordinalBits)

func (e *entry) fields() []any {
	return []any{
		&e.key, &e.number, &e.unit, &e.keeper, &e.secrets, inJSON[storedRow]{e.row()},
		&e.stale, &e.outdated, &e.sortable, &e.partial, &e.pending, &e.hasText, &e.counted,
	}
}

func (e *entry) id() item.ID { return item.ID{Record: e.number, Ordinal: e.key.ordinal()} }

// inJSON scans a column into the value that it encodes.
type inJSON[T any] struct{ value *T }

// Scan implements [sql.Scanner].
func (j inJSON[T]) Scan(src any) error {
	b, _ := src.([]byte)
	return json.Unmarshal(b, j.value)
}

func textOf(tx *sql.Tx, k key) (text string, err error) {
	if err = tx.QueryRow("SELECT content FROM text WHERE id = ?", k).Scan(&text); errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return text, err
}

// writer is one write transaction. It keeps the first error of its statements, which finish returns.
type writer struct {
	tx           *sql.Tx
	statements   map[string]*sql.Stmt
	tallies      map[tallyKey]tally
	unjoined     map[key]bool
	deletedBytes int  // of terms
	namedBelow   *key // see [nameSchema]; nil until it is read
	err          error
}

func newWriter(tx *sql.Tx) *writer {
	return &writer{tx: tx, statements: map[string]*sql.Stmt{}, tallies: map[tallyKey]tally{}, unjoined: map[key]bool{}}
}

func (w *writer) exec(query string, args ...any) {
	if w.err == nil && w.statements[query] == nil {
		w.statements[query], w.err = w.tx.Prepare(query)
	}
	if w.err == nil {
		_, w.err = w.statements[query].Exec(args...)
	}
}

func (w *writer) text(e *entry) (text string) {
	if w.err == nil && e.hasText {
		text, w.err = textOf(w.tx, e.key)
	}
	return text
}

// replaceTerms changes a row of an FTS5 table. No terms stand for no row.
func (w *writer) replaceTerms(table string, k key, old, terms string) {
	if old != terms && old != "" {
		w.exec("INSERT INTO "+table+" ("+table+", rowid, terms) VALUES ('delete', ?, ?)", k, old)
		w.deletedBytes += len(old)
	}
	if old != terms && terms != "" {
		w.exec("INSERT INTO "+table+" (rowid, terms) VALUES (?, ?)", k, terms)
	}
}

// full reports that the transaction should end. Its commit rewrites a page for each deleted term, and new lists wait meanwhile.
func (w *writer) full() bool { return w.deletedBytes > 64<<10 }

func (w *writer) finish() error {
	if err := w.joinAll(); err != nil {
		return err
	}
	w.writeTallies()
	return w.err
}
