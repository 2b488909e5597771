package itemindex

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"time"

	"dengbei/registry/item"
)

// MaxTextBytes is how much of an item's text is indexed: about 170,000 Chinese characters.
const MaxTextBytes = 512 << 10

// maxTextTerms bounds the different terms of an item's text, each of which costs SQLite time and memory. Only encoded or random data
// reaches it: 512 KiB of Base64 would have over 400,000.
const maxTextTerms = 1 << 17

// Extraction is the work on one item's text. [Index.Pending] gives it out, and [Index.PutText] takes it back.
type Extraction struct {
	Record   uint64 // position of the record
	Ordinal  int
	Files    []item.File
	Failures int // of earlier attempts

	ReplacedFiles []string // as in [Standing]

	Text    string    // empty: the item has none
	Partial bool      // something in its files was not read
	RetryAt time.Time // if set, this attempt failed and the item stays pending

	// Its scanned pages; those that wait for OCR; and those that were not read in full, whether they wait or not.
	Scanned, Waiting, Unread int
	File                     int  // at which OCR goes on
	Preferred                bool // by [Index.ScanFirst]
	ByTesseract              int  // its pages that no better engine has read
	Reread                   bool // it is from [Index.NextReread]

	Read []string // digests of its files that have recognised text
}

func (e *Extraction) key() key { return keyOf(e.Record, e.Ordinal) }

// Pending returns items whose text is not extracted and not postponed beyond now, newest record first.
func (x *Index) Pending(ctx context.Context, now time.Time, limit int) ([]Extraction, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]Extraction, error) {
		return extractions(ctx, tx, "SELECT id, failures, json, 0, 0, 0, 0, 0 FROM pending CROSS JOIN item USING (id) WHERE due <= ? ORDER BY due, id LIMIT ?",
			now.UnixMilli(), limit)
	})
}

func extractions(ctx context.Context, tx *sql.Tx, query string, args ...any) (out []Extraction, _ error) {
	type row struct {
		Extraction
		id     key
		stored Row
	}
	rows, err := collect(ctx, tx, func(r *row) []any {
		return []any{&r.id, &r.Failures, inJSON[Row]{&r.stored}, &r.Scanned, &r.Waiting, &r.Unread, &r.File, &r.Preferred}
	}, query, args...)
	for _, r := range rows {
		r.Record, r.Ordinal, r.Files, r.ReplacedFiles = r.id.seq(), r.id.ordinal(), r.stored.Files, r.stored.ReplacedFiles
		out = append(out, r.Extraction)
	}
	return out, err
}

// PutText stores the outcome of extractions. Those of items that are no longer pending are ignored.
func (x *Index) PutText(ctx context.Context, done []Extraction) error {
	done = slices.SortedFunc(slices.Values(done), func(a, b Extraction) int { // FTS5 begins a segment whenever the rowid falls
		return cmp.Compare(keyOf(a.Record, a.Ordinal), keyOf(b.Record, b.Ordinal))
	})
	var err error
	for len(done) > 0 && err == nil {
		err = x.update(ctx, func(w *writer) error {
			load, err := w.tx.Prepare(selectEntry + "i.id = ?")
			if err != nil {
				return err
			}
			for ; len(done) > 0 && !w.full(); done = done[1:] {
				var e entry
				d := done[0]
				if err := load.QueryRow(keyOf(d.Record, d.Ordinal)).Scan(e.fields()...); err != nil && !errors.Is(err, sql.ErrNoRows) {
					return err
				}
				if e.pending && slices.Equal(e.item.Files, d.Files) && slices.Equal(e.ReplacedFiles, d.ReplacedFiles) {
					w.putText(&e, d)
				}
			}
			return nil
		})
	}
	return err
}

func (w *writer) putText(e *entry, d Extraction) {
	if !d.RetryAt.IsZero() && d.Waiting == 0 {
		w.exec("UPDATE pending SET due = ?, failures = ? WHERE id = ?", d.RetryAt.UnixMilli(), d.Failures, e.key)
		return
	}
	w.renew(e)
	whole := collapseSpace(strings.ToValidUTF8(d.Text, ""))
	text := strings.ToValidUTF8(whole[:min(len(whole), MaxTextBytes)], "")
	text = text[:indexedLength(text)]
	partial, searchable := d.Partial || len(text) < len(whole), false
	fold(text, func(rune, int) bool { searchable = true; return false })
	switch {
	case searchable:
	case d.Partial: // a renewal that fails keeps what was found before
		text = w.text(e)
	default:
		text = ""
	}
	w.setText(e, text, partial)
	if d.Scanned+d.Unread > 0 {
		w.putScanned(e, d)
	} else {
		w.exec("DELETE FROM scanned WHERE id = ?", e.key) // an earlier release may have failed on it
	}
}

// setText replaces or, with "", deletes an item's text. The item is then no longer pending.
func (w *writer) setText(e *entry, text string, partial bool) {
	var old, terms string
	if e.joined == nil {
		old = w.textTerms(e)
	}
	if e.hasText {
		w.exec("DELETE FROM text WHERE id = ?", e.key)
		w.exec("DELETE FROM partial WHERE id = ?", e.key)
	}
	w.count(e, -1)
	e.pending, e.hasText, e.partial = false, text != "", partial && text != ""
	w.count(e, 1)
	w.exec("DELETE FROM pending WHERE id = ?", e.key)
	if e.hasText {
		terms = e.terms(text)
		w.exec("INSERT INTO text VALUES (?, ?)", e.key, text)
	}
	if e.partial {
		w.exec("INSERT INTO partial VALUES (?)", e.key)
	}
	if e.joined == nil {
		w.replaceTerms("text_terms", e.key, old, terms)
	}
	w.touch(e)
}

// extractAgain deletes an item's text, which may be that of a replaced page, and makes the item pending.
func (w *writer) extractAgain(e *entry) {
	w.setText(e, "", false)
	w.makePending(e)
}

func (w *writer) makePending(e *entry) {
	w.count(e, -1)
	e.pending = true
	w.count(e, 1)
	w.exec("INSERT INTO pending VALUES (?, 0, 0)", e.key)
}

// indexedLength returns how many bytes of text have at most [maxTextTerms] different pairs and runs.
func indexedLength(text string) int {
	length := len(text)
	if length < maxTextTerms/2 {
		return length
	}
	seen := map[[runLength]rune]struct{}{}
	var last [runLength]rune
	fold(text, func(r rune, offset int) bool {
		copy(last[:], last[1:])
		last[runLength-1] = r
		seen[[runLength]rune{last[runLength-2], r}] = struct{}{}
		if narrow(slices.Max(last[:])) {
			seen[last] = struct{}{}
		}
		if len(seen) > maxTextTerms {
			length = offset
		}
		return len(seen) <= maxTextTerms
	})
	return length
}

func blank(r rune) bool { return r <= ' ' || r == 0x7f || r == '\u3000' }

// Known is what the index has of an item, also of a withheld one.
type Known struct {
	ID          item.ID // zero if it is not indexed
	Item        item.Item
	Text        string // nothing if there is none, or none yet
	Partial     bool   // its files have more than Text
	UnreadPages int
}

// Item returns what is known of an item.
func (x *Index) Item(ctx context.Context, seq uint64, ordinal int) (Known, error) {
	return view(ctx, x, func(tx *sql.Tx) (k Known, _ error) {
		found, err := collect(ctx, tx, (*entry).fields, selectEntry+"i.id = ?", keyOf(seq, ordinal))
		if len(found) == 0 {
			return k, err
		}
		k.ID, k.Item, k.Partial = found[0].id(), found[0].item, found[0].partial
		err = tx.QueryRow("SELECT ifnull((SELECT content FROM text WHERE id = ?1), ''), ifnull((SELECT unread FROM scanned WHERE id = ?1), 0)",
			found[0].key).Scan(&k.Text, &k.UnreadPages)
		return k, err
	})
}

// Unsearched reports whether some of an item's text or pages were not searched for secrecy marks. Ordinal 0 means any item of the record.
func (x *Index) Unsearched(ctx context.Context, record uint64, ordinal int) (bool, error) {
	const query = `SELECT NOT EXISTS (SELECT 1 FROM item WHERE id BETWEEN ?1 AND ?2)
		OR EXISTS (SELECT 1 FROM pending WHERE id BETWEEN ?1 AND ?2)
		OR EXISTS (SELECT 1 FROM partial WHERE id BETWEEN ?1 AND ?2)
		OR EXISTS (SELECT 1 FROM scanned WHERE id BETWEEN ?1 AND ?2 AND unread > 0)`

	return view(ctx, x, func(tx *sql.Tx) (unsearched bool, _ error) {
		err := tx.QueryRow(query, keyOf(record, ordinal), keyOf(record, cmp.Or(ordinal, maxOrdinal))).Scan(&unsearched)
		return unsearched, err
	})
}
