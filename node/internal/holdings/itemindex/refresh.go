package itemindex

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"dengbei/registry/registrypb"
)

// A row depends on more than its own list: on corrections, appraisals, its scans, and the item that it is a rendition of. When one of
// these changes, its record waits in the table corrected to be read again. There root counts the changes, and is 0 for a renewal.

// appraisalSchema is added to an index of any schema. It has the steps of appraisals that were followed, which have no leaf in the log.
const appraisalSchema = `
CREATE TABLE IF NOT EXISTS appraisal (step TEXT PRIMARY KEY) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS corrected_root ON corrected (root);
`

// refresh has the records of some keys read again. keys is a query with the column k.
func (w *writer) refresh(keys string, first, last key) {
	w.exec(fmt.Sprintf("INSERT INTO corrected SELECT DISTINCT %d - (k >> %d), 1, 0 FROM (%s) WHERE true "+
		"ON CONFLICT DO UPDATE SET root = root + 1, due = 0", maxSeq, ordinalBits, keys), first, last)
}

func (w *writer) refreshRecord(seq uint64) {
	w.refresh("SELECT id AS k FROM item WHERE id BETWEEN ?1 AND ?2 LIMIT 1", keyOf(seq, 0), keyOf(seq, maxOrdinal))
}

// refreshRenditions is for those of a range of items.
func (w *writer) refreshRenditions(first, last key) {
	w.refresh("SELECT id AS k FROM rendition WHERE item BETWEEN ?1 AND ?2", first, last)
}

// refreshScanned is for a record of scans that has come or gone, and so changes which renditions of its items are replaced.
func (w *writer) refreshScanned(seq uint64) error {
	const items = "SELECT item AS k FROM rendition WHERE id BETWEEN ?1 AND ?2 AND scan"
	first, last := keyOf(seq, 0), keyOf(seq, maxOrdinal)

	w.refresh(items+" UNION SELECT id FROM rendition WHERE item IN ("+items+") AND id NOT BETWEEN ?1 AND ?2", first, last)
	return w.touchItems(first, last)
}

// refreshLinked is for a record whose items have entered or left the holdings.
func (w *writer) refreshLinked(seq uint64) error {
	w.refreshRenditions(keyOf(seq, 0), keyOf(seq, maxOrdinal))
	return w.refreshScanned(seq)
}

// FollowAppraisals has the records read again whose items have got a term, or were destroyed, since the last call.
func (x *Index) FollowAppraisals(ctx context.Context, all []*registrypb.Disposal) error {
	step := func(d *registrypb.Disposal) string {
		return fmt.Sprintf("%x %d", d.GetAppraisal().GetId(), len(d.GetReleases()))
	}
	seen, err := view(ctx, x, func(tx *sql.Tx) ([]string, error) { return column[string](ctx, tx, "SELECT step FROM appraisal") })
	all = slices.DeleteFunc(all, func(d *registrypb.Disposal) bool { return d.GetApproval() == nil || slices.Contains(seen, step(d)) })
	if err != nil || len(all) == 0 {
		return err
	}

	return x.update(ctx, func(w *writer) error {
		for _, d := range all {
			var seqs []uint64
			for _, r := range d.GetAppraisal().GetRecords() {
				seqs = append(seqs, r.GetSeq())
			}
			for _, r := range d.GetAppraisal().GetItems() {
				seqs = append(seqs, r.GetSeq())
			}
			for _, seq := range seqs {
				w.refreshRecord(seq)
			}
			if err := x.refreshVersions(w, seqs); err != nil {
				return err
			}
			w.exec("INSERT OR IGNORE INTO appraisal VALUES (?)", step(d))
		}
		return nil
	})
}
