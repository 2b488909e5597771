package itemindex

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"

	"dengbei/registry/item"
)

// MaxCount is how far hits are counted. Counting all would take time in proportion to the index.
const MaxCount = 1000

// Hit is an item that a search found.
type Hit struct {
	ID         item.ID
	Position   Position
	Unit       string
	Item       *item.Item
	Highlights []Highlight
	Exact      bool // the words are its archival code or its document number
}

// Result is one page of hits.
type Result struct {
	Hits   []Hit
	More   bool // there is a next page
	Count  int  // of the hits on all pages, at most [MaxCount]
	Capped bool // there are more than Count
	Sorted bool // the query's order was applied
	Status Status
}

// Search returns the items within scope that q selects.
func (x *Index) Search(ctx context.Context, scope Scope, q Query) (Result, error) {
	words, err := q.words()
	if err != nil {
		return Result{}, err
	}
	if q.Order != "" && !slices.Contains(orders, q.Order) {
		return Result{}, fmt.Errorf("order %.40q: want one of %v: %w", q.Order, orders, ErrQuery)
	}
	return view(ctx, x, func(tx *sql.Tx) (out Result, err error) {
		v, err := visibleTo(ctx, tx, scope)
		if err != nil {
			return out, err
		}
		expression, err := x.expression(ctx, tx, v, q, words)
		if err != nil {
			return out, err
		}
		m := match{visible: v, metadata: upTo(expression, v.secrecy()), last: math.MaxInt64}
		if len(words) > 0 && v.Text != NoText {
			m.text = upTo(expression, v.textSecrecy())
		}
		if q.Record != nil {
			m.first, m.last, m.ended = keyOf(*q.Record, 0), keyOf(*q.Record, maxOrdinal), true
		}
		exact, err := m.exact(ctx, tx, q)
		if err != nil {
			return out, err
		}
		var page []key
		if q.Duplicates {
			page, err = x.duplicates(ctx, tx, m, q, &out)
		} else {
			page, err = m.page(ctx, tx, q, exact, &out)
		}
		if err != nil {
			return out, err
		}
		if out.Hits, err = x.hits(tx, v, page, words); err != nil {
			return out, err
		}
		for i, k := range page {
			out.Hits[i].Exact = slices.Contains(exact, k)
		}
		out.Status, err = x.status(ctx, tx, v)
		if err == nil && q.Duplicates && !out.Status.Behind { // some items may lack their sort keys
			out.Status.Behind, err = renewing(tx)
		}
		return out, err
	})
}

// match is a search in the terms of the tables.
type match struct {
	visible        visible
	metadata, text string // FTS5 expressions; text may be empty
	first, last    key
	ended          bool // cancelled and superseded records too
}

// page returns the keys of the page that q asks for, and counts the hits into out. The exact hits precede all others.
func (m match) page(ctx context.Context, tx *sql.Tx, q Query, exact []key, out *Result) ([]key, error) {
	counted, err := m.keys(ctx, tx, MaxCount+1)
	if err != nil {
		return nil, err
	}
	out.Count, out.Capped = min(len(counted), MaxCount), len(counted) > MaxCount
	var after key
	lead := exact
	if q.After != (Position{}) {
		after, lead = keyOf(q.After.Record, q.After.Ordinal), nil
	}
	if i := slices.Index(exact, after); i >= 0 {
		after, lead = 0, exact[i+1:]
	}
	var keys []key
	wanted := q.Limit + 1 + len(exact)
	if q.Order != "" {
		keys, out.Sorted, err = m.sorted(ctx, tx, q, after, wanted)
	}
	if err == nil && !out.Sorted {
		m.first = max(m.first, after+1)
		skip, _ := slices.BinarySearch(counted, m.first)
		if keys = counted[skip:]; out.Capped && len(keys) < wanted {
			keys, err = m.keys(ctx, tx, wanted)
		}
	}
	keys = slices.Concat(lead, slices.DeleteFunc(keys, func(k key) bool { return slices.Contains(exact, k) }))
	out.More = len(keys) > q.Limit
	return keys[:min(len(keys), q.Limit)], err
}

// has reports whether an item is a hit.
func (m match) has(ctx context.Context, tx *sql.Tx, k key) (bool, error) {
	m.first, m.last = max(m.first, k), min(m.last, k)
	keys, err := m.keys(ctx, tx, 1)
	return len(keys) > 0, err
}

// shown returns SQL that keeps a column of keys to the records that are searched, and to their items that are not withheld.
func (m match) shown(column string) string {
	seq := fmt.Sprintf("%d - (%s >> %d)", maxSeq, column, ordinalBits)
	shown := column + " NOT IN (SELECT id FROM question) AND " + seq + " NOT IN purging"
	if m.ended {
		return shown
	}
	return shown + " AND " + notEnded(column)
}

// keys returns the first keys that match.
func (m match) keys(ctx context.Context, tx *sql.Tx, limit int) ([]key, error) {
	query := "SELECT rowid FROM %s(?) WHERE rowid BETWEEN ? AND ? AND " + m.shown("rowid") + " AND %s ORDER BY rowid LIMIT ?"
	keys, err := column[key](ctx, tx, fmt.Sprintf(query, "metadata_terms", m.visible.kept("metadata_terms")), m.metadata, m.first, m.last, m.visible.unitsJSON(), limit)
	if err != nil || m.text == "" {
		return keys, err
	}
	if len(keys) == limit {
		m.last = keys[limit-1]
	}
	more, err := column[key](ctx, tx, fmt.Sprintf(query, "text_terms", m.visible.kept("text_terms")), m.text, m.first, m.last, m.visible.unitsJSON(), limit)
	keys = append(keys, more...)
	slices.Sort(keys)
	keys = slices.Compact(keys)
	return keys[:min(len(keys), limit)], err
}

func (x *Index) hits(tx *sql.Tx, v visible, keys []key, wanted []word) ([]Hit, error) {
	var words [][]rune
	for _, w := range wanted {
		words = append(words, w.spellings...)
	}
	load, err := tx.Prepare(selectEntry + "i.id = ?")
	if err != nil {
		return nil, err
	}
	hits := make([]Hit, len(keys))
	for i, k := range keys {
		var e entry
		if err := load.QueryRow(k).Scan(e.fields()...); err != nil {
			return nil, err
		}
		e.item.Files = e.files()
		hits[i] = Hit{ID: e.id(), Position: Position{k.seq(), k.ordinal()}, Unit: e.unit, Item: &e.item}
		if len(words) == 0 {
			continue
		}
		text := ""
		if secrecyOf(&e.item) <= v.textSecrecy() && (e.secrets || !e.item.TradeSecret) {
			if text, err = searchedText(tx, &e); err != nil {
				return nil, err
			}
		}
		hits[i].Highlights = highlights(&e.item, x.opts.UnitName(e.unit), text, words)
	}
	return hits, nil
}
