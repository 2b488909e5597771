package itemindex

import (
	"bytes"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// The table sorted has each item's sort keys under two branches: its tallies at depthAll and at depthTerm. A sorted page merges the
// branches that the caller may see, so its cost depends on their number and not on that of the items.

// orders are the fields to sort by, as an item's JSON names them. The table stores their positions.
var orders = []string{"code", "document_number", "title", "author", "date", "retention"}

const (
	// MaxSorted is how many hits are sorted if no branches stand for them, as with words. Each has to be read.
	MaxSorted = 5000

	maxExact     = 50
	sortKeyChars = 60
)

// collated returns bytes that sort as people expect a text to: numbers by value, common Chinese characters by pinyin (as GB 18030 has
// them), and nothing last. Its length follows a zero byte, so that 01 is not 1.
func collated(text string) []byte {
	chars := folded(text)
	if len(chars) == 0 {
		return []byte{0xfe, 0xff, 0}
	}
	var out []byte
	for rest := string(chars[:min(len(chars), sortKeyChars)]); rest != ""; {
		if digits := len(rest) - len(strings.TrimLeft(rest, "0123456789")); digits > 0 {
			number := strings.TrimLeft(rest[:digits], "0")
			out, rest = append(append(out, '0', byte(1+len(number))), number...), rest[digits:]
		} else {
			out, rest = append(out, rest[0]), rest[1:]
		}
	}
	out, _ = simplifiedchinese.GB18030.NewEncoder().Bytes(out) // it has all of Unicode
	return append(out, 0, byte(min(len(chars), 255)))
}

func sortKey(text string, k key) []byte {
	return binary.BigEndian.AppendUint64(collated(text), uint64(k))
}

func (k tallyKey) branch() int64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %d %q %q %d", k.depth, k.fonds, k.year, k.volume, k.unit, k.secrecy))
	return int64(binary.BigEndian.Uint64(sum[:]))
}

// Statements for [writer.sortKeys]. One for several rows would open a savepoint, at which FTS5 writes a segment.
const (
	insertSortKeys = "INSERT INTO sorted VALUES (?, ?, ?, ?)"
	deleteSortKeys = "DELETE FROM sorted WHERE field = ? AND branch = ? AND value = ? AND id = ?"
)

func (w *writer) sortKeys(statement string, e *entry) {
	if !e.sortable || e.Rendition {
		return
	}
	it, all, term := &e.item, e.tallyKey(depthAll).branch(), e.tallyKey(depthTerm).branch()
	for field, text := range []string{it.Code, it.DocumentNumber, it.Title, it.Author, it.Date, it.Retention} {
		value := sortKey(text, e.key)
		w.exec(statement, field, all, value, e.key)
		w.exec(statement, field, term, value, e.key)
	}
}

// branches returns, as JSON, those that hold the visible items of q's fonds, year and retention term.
func (v visible) branches(ctx context.Context, tx *sql.Tx, q Query) (string, error) {
	where, args := "depth = ?", []any{depthAll}
	if v.Fonds != nil || q.Fonds != nil || q.Year != nil || q.Retention != nil {
		where, args = "depth = ? AND year = ifnull(?, year) AND volume = ifnull(?, volume)", []any{depthTerm, q.Year, q.Retention}
	}
	if q.Fonds != nil {
		names, err := column[string](ctx, tx, "SELECT DISTINCT fonds FROM tally WHERE depth = ?", depthFonds)
		if err != nil {
			return "", err
		}
		names = slices.DeleteFunc(names, func(name string) bool { return labelFonds.of(name) != labelFonds.of(*q.Fonds) })
		where, args = where+" AND fonds IN (SELECT value FROM json_each(?))", append(args, jsonOf(names))
	}
	found, err := collect(ctx, tx, func(k *tallyKey) []any { return []any{&k.depth, &k.fonds, &k.year, &k.volume, &k.unit, &k.secrecy} },
		"SELECT depth, fonds, year, volume, unit, secrecy FROM tally WHERE "+where+" AND secrecy <= ? AND "+v.tallied(),
		append(args, v.secrecy(), v.unitsJSON())...)
	branches := make([]int64, len(found))
	for i, k := range found {
		branches[i] = k.branch()
	}
	return jsonOf(branches), err
}

// exact returns the hits whose archival code or document number is all that q's words say.
func (m match) exact(ctx context.Context, tx *sql.Tx, q Query) (hits []key, _ error) {
	if len(folded(q.Words)) == 0 {
		return nil, nil
	}
	branches, err := m.visible.branches(ctx, tx, q)
	if err != nil {
		return nil, err
	}
	found, err := column[key](ctx, tx, "SELECT id FROM sorted WHERE field IN (0, 1) AND branch IN (SELECT value FROM json_each(?)) "+
		"AND value BETWEEN ? AND ? AND "+m.shown("id")+" LIMIT ?", branches, sortKey(q.Words, m.first), sortKey(q.Words, m.last), maxExact)
	if err != nil {
		return nil, err
	}
	slices.Sort(found)
	for _, k := range slices.Compact(found) {
		if is, err := m.has(ctx, tx, k); err != nil {
			return nil, err
		} else if is {
			hits = append(hits, k)
		}
	}
	return hits, nil
}

// sorted returns the hits that follow after in q's order; ok is false if there are too many to sort.
func (m match) sorted(ctx context.Context, tx *sql.Tx, q Query, after key, limit int) (keys []key, ok bool, _ error) {
	if after != 0 { // only a hit is compared with: the page would tell where any other item's title sorts
		if is, err := m.has(ctx, tx, after); err != nil {
			return nil, false, err
		} else if !is {
			return nil, false, fmt.Errorf("the list has changed, begin at its first page: %w", ErrQuery)
		}
	}
	incomplete, err := renewing(tx)
	if err != nil {
		return nil, false, err
	}
	if !incomplete && q.branchesSuffice() {
		keys, err = m.merge(ctx, tx, q, after, limit)
		return keys, true, err
	}
	if keys, err = m.keys(ctx, tx, MaxSorted+1); err != nil || len(keys) > MaxSorted {
		return nil, false, err
	}
	values, err := readSortKeys(ctx, tx, q.Order, keys)
	slices.SortFunc(keys, func(a, b key) int { return bytes.Compare(values[a], values[b]) })
	if q.Descending {
		slices.Reverse(keys)
	}
	return keys[slices.Index(keys, after)+1:], true, err
}

func readSortKeys(ctx context.Context, tx *sql.Tx, order string, keys []key) (map[key][]byte, error) {
	type field struct {
		key  key
		text string
	}
	fields, err := collect(ctx, tx, func(f *field) []any { return []any{&f.key, &f.text} },
		"SELECT id, ifnull(CAST(json AS TEXT) ->> ?, '') FROM item WHERE id IN (SELECT value FROM json_each(?))", order, jsonOf(keys))
	values := make(map[key][]byte, len(fields))
	for _, f := range fields {
		values[f.key] = sortKey(f.text, f.key)
	}
	return values, err
}

// merge reads the next item of each branch. A page can only come from the branches with the first of these.
func (m match) merge(ctx context.Context, tx *sql.Tx, q Query, after key, limit int) ([]key, error) {
	follows, direction, from := ">", "ASC", []byte{0}
	if q.Descending {
		follows, direction, from = "<", "DESC", []byte{0xff}
	}
	if after != 0 {
		values, err := readSortKeys(ctx, tx, q.Order, []key{after})
		if err != nil {
			return nil, err
		}
		from = values[after]
	}
	branches, err := m.visible.branches(ctx, tx, q)
	if err != nil {
		return nil, err
	}
	return column[key](ctx, tx, fmt.Sprintf(`WITH head AS MATERIALIZED (
		SELECT j.value AS branch, (SELECT s.value FROM sorted s WHERE branch = j.value AND %[1]s LIMIT 1) AS value FROM json_each(?3) j)
		SELECT id FROM sorted s WHERE branch IN (SELECT branch FROM head WHERE value NOT NULL ORDER BY value %[2]s LIMIT ?4) AND %[1]s LIMIT ?4`,
		"field = ?1 AND s.value "+follows+" ?2 AND "+m.shown("s.id")+" ORDER BY s.value "+direction, direction),
		slices.Index(orders, q.Order), from, branches, limit)
}
