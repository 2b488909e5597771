package importplan

import (
	"database/sql"
	"fmt"
)

// EachDescribed visits the rows that still have a code, a title and fields. visit may call p.
func (p *Plan) EachDescribed(visit func(key Key, code string) error) error {
	for after := int64(0); ; {
		rows, err := p.describedAfter(after)
		if err != nil {
			return fmt.Errorf("read the plan: %w", err)
		}
		if len(rows) == 0 {
			return nil
		}

		for _, r := range rows {
			if after = r.id; len(r.texts) == 0 {
				continue
			}
			if err := visit(r.key, r.texts[0]); err != nil {
				return err
			}
		}
	}
}

type describedRow struct {
	id    int64
	key   Key
	texts []string // its code comes first; none if they were erased
}

func (p *Plan) describedAfter(id int64) (all []describedRow, _ error) {
	const query = `SELECT i.id, i.key, c.list FROM item i CROSS JOIN content c ON c.item = i.id AND NOT c.files
		WHERE i.id > ? AND i.record = '' AND +i.key IS NOT NULL ORDER BY i.id LIMIT 1000`

	p.mu.Lock()
	defer p.mu.Unlock()
	err := each(p.db, query, []any{id}, func(rows *sql.Rows) error {
		var r describedRow
		var key, list []byte
		err := rows.Scan(&r.id, &key, &list)
		copy(r.key[:], key)
		r.texts = unpack(list)
		all = append(all, r)
		return err
	})
	return all, err
}

// Forget is [Plan.Settle] for all rows with a key that have no record yet. An outcome with a record overwrites their words.
func (p *Plan) Forget(outcomes []Outcome) error {
	return p.settleRows(outcomes, "key = ? AND record = ''")
}
