package catalogue

import (
	"context"
	"database/sql"
	"fmt"
)

// NextCorrection returns the position of the log from which corrections are to be entered.
func (c *Catalogue) NextCorrection(ctx context.Context) (uint64, error) {
	return view(ctx, c, func(tx *sql.Tx, _ progress) (uint64, error) { return nextCorrection(tx) })
}

func nextCorrection(tx *sql.Tx) (seq uint64, _ error) {
	err := tx.QueryRow("SELECT ifnull(max(value), 0) FROM meta WHERE key = 'corrections'").Scan(&seq)
	return seq, err
}

// PutCorrected adds what records are found by after the corrections from one position up to another. It does nothing unless these are
// the next: the catalogue may have been emptied meanwhile.
func (c *Catalogue) PutCorrected(ctx context.Context, from, to uint64, lists ...FileList) error {
	err := c.update(ctx, func(tx *sql.Tx) error {
		if next, err := nextCorrection(tx); err != nil || next != from {
			return err
		}
		if _, err := tx.Exec("INSERT OR REPLACE INTO meta VALUES ('corrections', ?)", int64(to)); err != nil {
			return err
		}

		ctx, added := context.WithoutCancel(ctx), 0
		for _, l := range lists {
			if err := addFresh(ctx, tx, l); err != nil {
				return err
			}
			added += len(l.Digests)
		}
		return countFresh(ctx, tx, added)
	})
	if err != nil {
		return fmt.Errorf("enter the corrections from %d: %w", from, err)
	}
	return nil
}
