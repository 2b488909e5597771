package catalogue

import (
	"context"
	"database/sql"
	"fmt"
)

// Look is the last inspection of a record that is kept.
type Look struct {
	Seq    uint64
	At     int64 // milliseconds since 1970-01-01 UTC
	Failed bool
}

const putLook = "INSERT OR REPLACE INTO look VALUES (?, ?, ?)"

// PutLook notes an inspection in the place of the record's last one.
func (c *Catalogue) PutLook(ctx context.Context, l Look) error {
	if err := c.exec(ctx, putLook, int64(l.Seq), l.At, l.Failed); err != nil {
		return fmt.Errorf("note the inspection of record %d: %w", l.Seq, err)
	}
	return nil
}

// DropLook forgets a record that is kept no more.
func (c *Catalogue) DropLook(ctx context.Context, seq uint64) error {
	if err := c.exec(ctx, "DELETE FROM look WHERE seq = ?", int64(seq)); err != nil {
		return fmt.Errorf("forget the inspection of record %d: %w", seq, err)
	}
	return nil
}

// Looks returns the records whose last inspection was before an instant and is later in the order than another one, the oldest first, at most
// limit of them. The zero Look is before all.
func (c *Catalogue) Looks(ctx context.Context, before int64, after Look, limit int) ([]Look, error) {
	return c.looks(ctx, "SELECT seq, at, failed FROM look WHERE at < ? AND (at, seq) > (?, ?) ORDER BY at, seq LIMIT ?", before, after.At, int64(after.Seq), limit)
}

// FailedLooks returns how many records have failed their last inspection, and those that did first, at most limit of them.
func (c *Catalogue) FailedLooks(ctx context.Context, limit int) (first []Look, all uint64, err error) {
	first, err = c.looks(ctx, "SELECT seq, at, failed FROM look WHERE failed > 0 ORDER BY at, seq LIMIT ?", limit)
	if err != nil || len(first) < limit {
		return first, uint64(len(first)), err
	}
	n, err := whole(ctx, c, func(tx *sql.Tx, _ progress) (n int64, err error) {
		err = tx.QueryRowContext(ctx, "SELECT count(*) FROM look WHERE failed > 0").Scan(&n)
		return n, err
	})
	if err != nil {
		return nil, 0, fmt.Errorf("inspections that failed: %w", err)
	}
	return first, uint64(n), nil
}

// LastLook returns the last inspection of a record; ok is false if it is not kept here, or not in the catalogue yet.
func (c *Catalogue) LastLook(ctx context.Context, seq uint64) (l Look, ok bool, err error) {
	all, err := c.looks(ctx, "SELECT seq, at, failed FROM look WHERE seq = ?", int64(seq))
	if err != nil || len(all) == 0 {
		return l, false, err
	}
	return all[0], true, nil
}

func (c *Catalogue) looks(ctx context.Context, query string, args ...any) ([]Look, error) {
	all, err := whole(ctx, c, func(tx *sql.Tx, _ progress) ([]Look, error) {
		return collect(ctx, tx, func(rows *sql.Rows, l *Look) error { return rows.Scan(&l.Seq, &l.At, &l.Failed) }, query, args...)
	})
	if err != nil {
		return nil, fmt.Errorf("inspections of records: %w", err)
	}
	return all, nil
}
