package itemindex

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"

	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// duplicates is [match.page] for [Query.Duplicates]. It goes through the sort keys of the visible codes, so the index keeps nothing for it.
func (x *Index) duplicates(ctx context.Context, tx *sql.Tx, m match, q Query, out *Result) (page []key, _ error) {
	groups, err := m.visible.alikeCodes(ctx, tx, q.Fonds)
	if err != nil {
		return nil, err
	}

	after, begun, count := keyOf(q.After.Record, q.After.Ordinal), q.After == Position{}, 0
	for _, group := range groups {
		if count > MaxCount && (len(page) > q.Limit || !begun && !slices.Contains(group, after)) {
			continue
		}
		keys, err := x.sharingCodes(ctx, tx, group)
		if err != nil {
			return nil, err
		}

		for _, k := range keys {
			if count > MaxCount && len(page) > q.Limit {
				break
			}
			if isHit, err := m.has(ctx, tx, k); err != nil {
				return nil, err
			} else if !isHit {
				continue
			}
			if count++; begun {
				page = append(page, k)
			}
			begun = begun || k == after
		}
	}
	if !begun {
		return nil, fmt.Errorf("the list has changed, begin at its first page: %w", ErrQuery)
	}

	out.Count, out.Capped = min(count, MaxCount), count > MaxCount
	out.More, out.Sorted = len(page) > q.Limit, q.Order == "code" && !q.Descending
	return page[:min(len(page), q.Limit)], nil
}

// alikeCodes returns the groups of items in force whose codes sort as one.
func (v visible) alikeCodes(ctx context.Context, tx *sql.Tx, fonds *string) ([][]key, error) {
	branches, err := v.branches(ctx, tx, Query{Fonds: fonds})
	if err != nil {
		return nil, err
	}

	const code = "substr(value, 1, length(value) - 8)" // a sort key ends with the item's key
	return collect(ctx, tx, func(keys *[]key) []any { return []any{inJSON[[]key]{keys}} },
		"SELECT CAST(json_group_array(s.id) AS BLOB) FROM sorted s WHERE field = 0 AND branch IN (SELECT value FROM json_each(?)) AND value < ? AND "+
			match{}.shown("s.id")+" GROUP BY "+code+" HAVING count(*) > 1 ORDER BY "+code, branches, collated(""))
}

// codedItem is what tells whether an item has the code of another.
type codedItem struct {
	key                 key
	code, fonds, keeper string
	year                int
	described           bool // or else it is a file that has the code of its record
}

// codePlace is a code with where it has to be unique: in a fonds, or else in a unit.
type codePlace struct{ code, fonds, unit string }

func (c codedItem) place() codePlace {
	if c.fonds = cmp.Or(c.fonds, item.FondsInCode(c.code, c.year)); c.fonds == "" {
		return codePlace{code: typed.CodeKey(c.code), unit: c.keeper}
	}
	return codePlace{code: typed.CodeKey(c.code), fonds: labelFonds.of(c.fonds)}
}

var selectCoded = fmt.Sprintf(`SELECT i.id, ifnull(doc ->> 'code', ''), ifnull(doc ->> 'fonds', ''), `+keeperOf+`, doc ->> 'metadata' NOT NULL,
	ifnull(doc ->> 'year', 0)
	FROM (SELECT id, CAST(json AS TEXT) AS doc FROM item WHERE id IN (SELECT value FROM json_each(?))) i
	CROSS JOIN record r ON r.seq = %d - (i.id >> %d)
	WHERE doc ->> 'of' IS NULL AND doc ->> 'destroyed' IS NULL ORDER BY i.id`, maxSeq, ordinalBits)

// sharingCodes returns those of a group that are duplicates, side by side.
func (x *Index) sharingCodes(ctx context.Context, tx *sql.Tx, group []key) (keys []key, _ error) {
	items, err := collect(ctx, tx, func(c *codedItem) []any { return []any{&c.key, &c.code, &c.fonds, &c.keeper, &c.described, &c.year} }, selectCoded, jsonOf(group))
	if err != nil {
		return nil, err
	}
	byPlace := map[codePlace][]codedItem{}
	for _, c := range items {
		byPlace[c.place()] = append(byPlace[c.place()], c)
	}

	for _, first := range items {
		same := byPlace[first.place()]
		if delete(byPlace, first.place()); len(same) < 2 {
			continue
		}
		if same, err = x.withoutOlderVersions(same); err != nil {
			return nil, err
		}

		if slices.ContainsFunc(same[1:], func(c codedItem) bool { return c.described || c.key.seq() != first.key.seq() }) {
			for _, c := range same {
				keys = append(keys, c.key)
			}
		}
	}
	return keys, nil
}

// withoutOlderVersions keeps of each series the newest version among items, which come newest first.
func (x *Index) withoutOlderVersions(items []codedItem) (kept []codedItem, _ error) {
	type series struct{ unit, name string }
	newest := map[series]uint64{}
	for _, c := range items {
		records, err := x.opts.Log().Records(c.key.seq(), 1)
		if err != nil {
			return nil, err
		}

		if len(records) > 0 && records[0].GetSeries() != "" {
			s := series{records[0].GetRegistrant(), records[0].GetSeries()}
			if newest[s] = max(newest[s], c.key.seq()); newest[s] != c.key.seq() {
				continue
			}
		}
		kept = append(kept, c)
	}
	return kept, nil
}
