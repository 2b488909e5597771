package importplan

import (
	"database/sql"
	"strconv"

	"dengbei/node/nodepb"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// Group is the items of one fonds, year and retention term.
type Group struct {
	Fonds, Retention string
	Year             int
	Sums             *nodepb.ImportSums
}

// GroupOf returns the group that a plan gives to the row from which an item was registered.
func GroupOf(it *item.Item) (fonds string, year int, retention string) {
	if retention = it.Retention; retention == item.Permanent {
		retention = typed.Permanent.String()
	} else if years, err := strconv.Atoi(retention); err == nil {
		retention = typed.Term(years).String()
	}
	key := newGroupKey(it.Fonds, it.Code, it.Year, retention)
	return key.fonds, key.year, key.retention
}

// Groups adds up the first groups, also their items that are in no record of the plan. Classified rows are in none. It reads every item.
func (p *Plan) Groups() (groups []Group, _ error) {
	const query = `SELECT ifnull(u.fonds, b.fonds) f, ifnull(u.year, b.year) y, ifnull(u.retention, b.retention) r, state,
		sum(row_count), count(*), sum(file_count), sum(bytes) FROM item i LEFT JOIN batch b ON b.id = batch LEFT JOIN unplaced u ON u.item = i.id
		WHERE state != ? AND f IS NOT NULL GROUP BY f, y, r, state ORDER BY f, y, r`
	p.mu.Lock()
	defer p.mu.Unlock()
	var last groupKey
	var s summary
	err := each(p.db, query, []any{int(Classified)}, func(rows *sql.Rows) error {
		var key groupKey
		var state State
		c := &nodepb.ImportCount{}
		if err := rows.Scan(&key.fonds, &key.year, &key.retention, &state, &c.Rows, &c.Items, &c.Files, &c.SizeBytes); err != nil {
			return err
		}
		if groups == nil || key != last {
			if last, s = key, newSummary(); len(groups) < maxGroups {
				groups = append(groups, Group{key.fonds, key.retention, key.year, s.Sums})
			}
		}
		add(s.Sums.Total, c, 1)
		add(s.of(state), c, 1)
		return nil
	})
	return groups, err
}
