package itemindex

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"

	"dengbei/registry/item"
)

// secrecy sorts items by who may count them and read their text.
type secrecy int

const (
	public secrecy = iota
	restricted
	tradeSecret
)

func secrecyOf(it *item.Item) secrecy {
	switch {
	case it.TradeSecret:
		return tradeSecret
	case it.Restricted:
		return restricted
	}
	return public
}

// The tallies count the items of records in force at each depth of the arrangement, so that browsing reads no item.
const (
	depthAll = iota
	depthFonds
	depthYear
	depthVolume
	depthTerm      // below a year; the column volume has the retention term
	depthRecord    // the column year has the record's position
	depthName      // below a fonds; the column volume has the name that a catalogue gives it
	depthDestroyed // like depthFonds, for the items of which only the catalogue entry is left
)

type tallyKey struct {
	depth   int
	fonds   string
	year    int
	volume  string
	unit    string
	secrecy secrecy
}

// tally counts pending, whole and partial texts at depthAll only.
type tally struct{ items, pending, texts, partial int }

func (e *entry) tallyKey(depth int) tallyKey {
	k := tallyKey{depth: depth, unit: e.keeper, secrecy: secrecyOf(&e.item)}
	switch it := &e.item; depth {
	case depthFonds, depthDestroyed:
		k.fonds = it.Fonds
	case depthYear:
		k.fonds, k.year = it.Fonds, it.Year
	case depthVolume:
		k.fonds, k.year, k.volume = it.Fonds, it.Year, it.Volume
	case depthTerm:
		k.fonds, k.year, k.volume = it.Fonds, it.Year, it.Retention
	case depthRecord:
		k.year = int(e.key.seq())
	}
	return k
}

// count adds an item to the tallies (sign 1), or takes it out (-1).
func (w *writer) count(e *entry, sign int) {
	for depth := depthAll; e.counted && depth <= depthRecord && (depth < depthTerm || e.sortable); depth++ {
		if e.Rendition && depth != depthAll && depth != depthRecord {
			continue
		}
		k := e.tallyKey(depth)
		t := w.tallies[k]
		t.items += sign
		switch {
		case depth != depthAll:
		case e.pending, e.stale:
			t.pending += sign
		case e.partial:
			t.partial += sign
		case e.hasText, e.joined != nil && e.joined.HasText:
			t.texts += sign
		}
		w.tallies[k] = t
	}
	if e.counted && e.Destroyed && !e.Rendition {
		k := e.tallyKey(depthDestroyed)
		w.tallies[k] = tally{items: w.tallies[k].items + sign}
	}
	w.countName(e, sign)
}

// uncount takes a record's items out of the tallies, and returns how many it has in the index.
func (w *writer) uncount(seq uint64) (items int, err error) {
	return w.eachOf(seq, func(e *entry) { w.count(e, -1) })
}

func (w *writer) eachOf(seq uint64, visit func(*entry)) (items int, err error) {
	rows, err := w.tx.Query(selectEntry+"i.id BETWEEN ? AND ?", keyOf(seq, 0), keyOf(seq, maxOrdinal))
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	for ; rows.Next(); items++ {
		var e entry
		if err := rows.Scan(e.fields()...); err != nil {
			return 0, err
		}
		visit(&e)
	}
	return items, rows.Err()
}

func (w *writer) writeTallies() {
	for k, t := range w.tallies {
		if t == (tally{}) {
			continue
		}
		w.exec(`INSERT INTO tally VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET
			items = items + excluded.items, pending = pending + excluded.pending, texts = texts + excluded.texts, partial = partial + excluded.partial`,
			k.depth, k.fonds, k.year, k.volume, k.unit, k.secrecy, t.items, t.pending, t.texts, t.partial)
		if t.items < 0 {
			w.exec("DELETE FROM tally WHERE (depth, fonds, year, volume, unit, secrecy, items) = (?, ?, ?, ?, ?, ?, 0)",
				k.depth, k.fonds, k.year, k.volume, k.unit, k.secrecy)
		}
	}
}

// Branch selects a level of the arrangement: the fonds, the years of one fonds, or the volumes of one year of a fonds.
type Branch struct {
	Fonds *string
	Year  *int // only with Fonds
	Terms bool // with Year: its retention terms instead of its volumes

	Destroyed bool     // the destroyed items of each fonds instead
	Records   []uint64 // these records instead, named by their positions

	Offset, Limit int
}

// Group is a fonds, a year, a volume, a term or a record. The empty name, which comes first, holds the items that state none.
type Group struct {
	Name  string
	Items int
	Unit  string // that keeps all of them, if one does
}

// Groups is one page of a [Branch].
type Groups struct {
	Groups []Group
	More   bool
	Status Status
}

// Browse counts the items of records in force. While the index is renewed it has no counts for terms and records.
func (x *Index) Browse(ctx context.Context, scope Scope, b Branch) (Groups, error) {
	name, order, where, args := "fonds", "fonds", "depth = ?", []any{depthFonds}
	const renewed = " AND (SELECT renew_from IS NULL FROM progress)"
	switch {
	case b.Destroyed:
		args[0] = depthDestroyed
	case b.Records != nil:
		where, args = "depth = ? AND fonds = '' AND year IN (SELECT value FROM json_each(?))"+renewed, []any{depthRecord, jsonOf(b.Records)}
		name, order = "year", "year"
	case b.Fonds != nil && b.Year != nil: // numbers without leading zeros sort by their length first
		name, order, where, args = "volume", "length(volume), volume", "depth = ? AND fonds = ? AND year = ?", []any{depthVolume, *b.Fonds, *b.Year}
		if b.Terms {
			where, args[0] = where+renewed, depthTerm
		}
	case b.Fonds != nil:
		name, order, where, args = "year", "year", "depth = ? AND fonds = ?", []any{depthYear, *b.Fonds}
	case b.Year != nil:
		return Groups{}, fmt.Errorf("year %d: name its fonds too: %w", *b.Year, ErrQuery)
	}
	return view(ctx, x, func(tx *sql.Tx) (out Groups, err error) {
		v, err := visibleTo(ctx, tx, scope)
		if err != nil {
			return out, err
		}
		query := fmt.Sprintf(`SELECT %s, sum(items), iif(min(unit) = max(unit), unit, '') FROM tally
			WHERE %s AND secrecy <= ? AND %s GROUP BY 1 ORDER BY %s LIMIT ? OFFSET ?`, name, where, v.tallied(), order)
		if b.Records != nil && v.Fonds != nil {
			out.Groups, err = v.countRecords(ctx, tx, b.Records)
		} else {
			out.Groups, err = collect(ctx, tx, func(g *Group) []any { return []any{&g.Name, &g.Items, &g.Unit} },
				query, append(args, v.secrecy(), v.unitsJSON(), b.Limit+1, b.Offset)...)
		}
		if err != nil {
			return out, err
		}
		if out.More = len(out.Groups) > b.Limit; out.More {
			out.Groups = out.Groups[:b.Limit]
		}
		if args[0] == depthYear && len(out.Groups) > 0 && out.Groups[0].Name == strconv.Itoa(0) {
			out.Groups[0].Name = ""
		}
		out.Status, err = x.status(ctx, tx, v)
		return out, err
	})
}
