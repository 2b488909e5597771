package itemindex

import (
	"context"
	"database/sql"
	"fmt"

	"dengbei/registry"
	"dengbei/registry/item"
)

// Release 0.4 indexed imported items without the fonds in their codes. They get it in place, which keeps their text.

// fondsSchema is added to an index of any schema. next is the key at which such items may begin, or NULL. No row stands for 0.
const fondsSchema = `
CREATE TABLE IF NOT EXISTS fonds_progress (next INTEGER);
`

const fondsComplete = "INSERT INTO fonds_progress VALUES (NULL);"

// archiveKeys selects the keys of the archives' own items from ?1 on. It goes by records, so the items of units cost nothing.
var archiveKeys = fmt.Sprintf(`SELECT i.id FROM record r CROSS JOIN item i
	ON i.id BETWEEN max(?1, (%[1]d - r.seq) << %[2]d) AND ((%[1]d - r.seq) << %[2]d) + %[3]d
	WHERE r.seq <= %[1]d - (?1 >> %[2]d) AND r.unit LIKE ?2 AND r.seq NOT IN purging ORDER BY r.seq DESC, i.id LIMIT ?3`, maxSeq, ordinalBits, maxOrdinal)

// AddFonds gives some imported items their fonds, newest record first, and reports whether there may be more.
func (x *Index) AddFonds(ctx context.Context) (more bool, _ error) {
	progress, err := view(ctx, x, func(tx *sql.Tx) ([]sql.NullInt64, error) {
		return column[sql.NullInt64](ctx, tx, "SELECT next FROM fonds_progress")
	})
	if err != nil || len(progress) > 0 && !progress[0].Valid {
		return false, err
	}

	var from int64
	if len(progress) > 0 {
		from = progress[0].Int64
	}
	err = x.update(ctx, func(w *writer) error {
		keys, err := column[key](context.WithoutCancel(ctx), w.tx, archiveKeys, from, registry.ArchiveUnit("%"), renewBatch)
		var next sql.NullInt64
		for i := 0; i < len(keys) && err == nil && !w.full(); i++ {
			err = x.addFonds(w, keys[i])
			next = sql.NullInt64{Int64: int64(keys[i]) + 1, Valid: true}
		}
		w.exec("DELETE FROM fonds_progress")
		w.exec("INSERT INTO fonds_progress VALUES (?)", next)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("add the fonds of imported items to the index: %w", err)
	}
	return true, nil
}

func (x *Index) addFonds(w *writer, k key) error {
	var old entry
	if err := w.tx.QueryRow(selectEntry+"i.id = ?", k).Scan(old.fields()...); err != nil || old.item.Fonds != "" {
		return err
	}
	records, err := x.opts.Log().Records(k.seq(), 1)
	if err != nil || len(records) == 0 || records[0].GetImport() == nil {
		return err
	}

	e := old
	if e.item.Fonds = item.FondsInCode(e.item.Code, e.item.Year); e.item.Fonds == "" {
		return nil
	}
	return w.redescribe(&old, &e)
}
