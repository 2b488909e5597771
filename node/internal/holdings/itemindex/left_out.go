package itemindex

import (
	"errors"
	"fmt"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// leftOutSchema is added to an index of any schema. A row is a range of keys that stay in force although their record is superseded.
const leftOutSchema = `
CREATE TABLE IF NOT EXISTS left_out (first_id INTEGER PRIMARY KEY, last_id INTEGER NOT NULL) WITHOUT ROWID;
`

// notEnded returns SQL that keeps a column of keys to the records in force, and to the items that amendments have left out.
func notEnded(column string) string {
	return fmt.Sprintf("(%d - (%s >> %d) NOT IN ended OR "+
		"%[2]s <= ifnull((SELECT last_id FROM left_out WHERE first_id <= %[2]s ORDER BY first_id DESC LIMIT 1), -1))", maxSeq, column, ordinalBits)
}

// keepLeftOut notes which items of a superseded record are in force now, and counts these.
func (w *writer) keepLeftOut(r *registrypb.Record) error {
	remaining := registry.RemainingItems(r)
	if len(remaining) == 0 && r.GetWithdrawnAtMillis() == 0 && len(r.GetContinuedBy()) == 0 {
		return nil
	}
	seq := r.GetSeq()
	var ended bool // if not, the notice is yet to be followed
	if err := w.tx.QueryRow("SELECT ? IN ended", seq).Scan(&ended); err != nil || !ended {
		return err
	}
	if _, err := w.uncount(seq); err != nil {
		return err
	}

	w.exec("DELETE FROM left_out WHERE first_id BETWEEN ? AND ?", keyOf(seq, 0), keyOf(seq, maxOrdinal))
	for _, x := range remaining {
		if x.GetFirst() <= maxOrdinal {
			w.exec("INSERT INTO left_out VALUES (?, ?)", keyOf(seq, int(x.GetFirst())), keyOf(seq, int(min(x.GetLast(), maxOrdinal))))
		}
	}

	_, err := w.eachOf(seq, func(e *entry) { w.count(e, 1) })
	return errors.Join(err, w.refreshLinked(seq))
}

// isLeftOut reports whether an item of a record that has ended is in force.
func (w *writer) isLeftOut(k key) (yes bool) {
	if w.err == nil {
		w.err = w.tx.QueryRow("SELECT "+notEnded("?1"), k).Scan(&yes)
	}
	return yes
}
