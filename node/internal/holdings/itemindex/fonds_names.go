package itemindex

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"strings"

	"dengbei/registry/item"
)

// nameSchema is added to an index of any schema. Release 0.4 did not tally the names of fonds: those of the items below the key next are
// tallied. No row stands for 0.
const nameSchema = `
CREATE TABLE IF NOT EXISTS name_progress (next INTEGER);
`

const (
	allNamed      key = math.MaxInt64
	namesComplete     = "INSERT INTO name_progress VALUES (0x7fffffffffffffff);"
	namesAtOnce       = 2000
)

// MaxNameChars bounds the name of a fonds.
const MaxNameChars = 60

// fondsName returns what an item's catalogue calls its fonds, or "".
func fondsName(it *item.Item) string {
	for _, e := range it.Metadata {
		if e.Name == "全宗名称" || e.Name == "全宗名" || strings.EqualFold(e.Name, "QZMC") {
			return fmt.Sprintf("%.*s", MaxNameChars, strings.Join(strings.Fields(e.Value), " "))
		}
	}
	return ""
}

func namedBelow(tx *sql.Tx) (next key, err error) {
	err = tx.QueryRow("SELECT ifnull(max(next), 0) FROM name_progress").Scan(&next)
	return next, err
}

// countName is the part of [writer.count] for the name of an item's fonds. So a name leaves the index with its last item.
func (w *writer) countName(e *entry, sign int) {
	name := fondsName(&e.item)
	if name == "" || !e.counted || e.Rendition || w.err != nil {
		return
	}
	if w.namedBelow == nil {
		w.namedBelow = new(key)
		*w.namedBelow, w.err = namedBelow(w.tx)
	}

	if e.key < *w.namedBelow {
		k := e.tallyKey(depthName)
		k.fonds, k.volume = e.item.Fonds, name
		w.tallies[k] = tally{items: w.tallies[k].items + sign}
	}
}

// AddNames tallies the names in some items that release 0.4 has indexed, and reports whether there may be more.
func (x *Index) AddNames(ctx context.Context) (more bool, _ error) {
	if next, err := view(ctx, x, namedBelow); err != nil || next == allNamed {
		return false, err
	}

	err := x.update(ctx, func(w *writer) error {
		from, err := namedBelow(w.tx)
		if err != nil {
			return err
		}
		entries, err := collect(context.WithoutCancel(ctx), w.tx, (*entry).fields, selectEntry+"i.id >= ? ORDER BY i.id LIMIT ?", from, namesAtOnce)
		if w.namedBelow = new(allNamed); len(entries) == namesAtOnce {
			*w.namedBelow = entries[namesAtOnce-1].key + 1
		}

		for i := range entries {
			w.countName(&entries[i], 1)
		}
		w.exec("DELETE FROM name_progress")
		w.exec("INSERT INTO name_progress VALUES (?)", *w.namedBelow)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("add the names of fonds to the index: %w", err)
	}
	return true, nil
}

// FondsNames returns by fonds number the name that most of its items within a scope give it.
func (x *Index) FondsNames(ctx context.Context, scope Scope) (map[string]string, error) {
	return view(ctx, x, func(tx *sql.Tx) (map[string]string, error) {
		v, err := visibleTo(ctx, tx, scope)
		if err != nil {
			return nil, err
		}
		rising, err := collect(ctx, tx, func(k *tallyKey) []any { return []any{&k.fonds, &k.volume} },
			"SELECT fonds, volume FROM tally WHERE depth = ? AND secrecy <= ? AND "+v.tallied()+" GROUP BY 1, 2 ORDER BY sum(items), 2",
			depthName, v.secrecy(), v.unitsJSON())

		names := map[string]string{}
		for _, k := range rising {
			names[k.fonds] = k.volume
		}
		return names, err
	})
}
