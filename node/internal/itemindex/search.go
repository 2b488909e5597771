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
}

// Result is one page of hits.
type Result struct {
	Hits   []Hit
	More   bool // there is a next page
	Count  int  // of the hits on all pages, at most [MaxCount]
	Capped bool // there are more than Count
	Status Status
}

// Search returns the items within scope that q selects.
func (x *Index) Search(ctx context.Context, scope Scope, q Query) (Result, error) {
	words, err := q.words()
	if err != nil {
		return Result{}, err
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
		page, err := m.page(ctx, tx, q, &out)
		if err != nil {
			return out, err
		}
		if out.Hits, err = x.hits(tx, v, page, words); err != nil {
			return out, err
		}
		out.Status, err = x.status(ctx, tx, v)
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

// page returns the keys of the page that q asks for, and counts the hits into out.
func (m match) page(ctx context.Context, tx *sql.Tx, q Query, out *Result) ([]key, error) {
	keys, err := m.keys(ctx, tx, MaxCount+1)
	if err != nil {
		return nil, err
	}
	out.Count, out.Capped = min(len(keys), MaxCount), len(keys) > MaxCount
	if q.After != (Position{}) {
		m.first = max(m.first, keyOf(q.After.Record, q.After.Ordinal)+1)
		skip, _ := slices.BinarySearch(keys, m.first)
		keys = keys[skip:]
	}
	if out.Capped && len(keys) <= q.Limit {
		if keys, err = m.keys(ctx, tx, q.Limit+1); err != nil {
			return nil, err
		}
	}
	out.More = len(keys) > q.Limit
	return keys[:min(len(keys), q.Limit)], nil
}

// keys returns the first keys that match.
func (m match) keys(ctx context.Context, tx *sql.Tx, limit int) ([]key, error) {
	seq := fmt.Sprintf("%d - (rowid >> %d)", maxSeq, ordinalBits)
	shown := seq + " NOT IN purging"
	if !m.ended {
		shown += " AND " + seq + " NOT IN ended"
	}
	query := "SELECT rowid FROM %s(?) WHERE rowid BETWEEN ? AND ? AND " + shown + " AND %s ORDER BY rowid LIMIT ?"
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
		hits[i] = Hit{ID: e.id(), Position: Position{k.seq(), k.ordinal()}, Unit: e.unit, Item: &e.item}
		if len(words) == 0 {
			continue
		}
		text := ""
		if e.hasText && secrecyOf(&e.item) <= v.textSecrecy() && (e.secrets || !e.item.TradeSecret) {
			if text, err = textOf(tx, k); err != nil {
				return nil, err
			}
		}
		hits[i].Highlights = highlights(&e.item, x.opts.UnitName(e.unit), text, words)
	}
	return hits, nil
}
