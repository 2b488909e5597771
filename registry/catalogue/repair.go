package catalogue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"dengbei/registry"
	"dengbei/registry/internal/checkeddb"
)

// rebuildWait is how long a question waits for a rebuild to end. That of a small catalogue goes unnoticed.
const rebuildWait = 3 * time.Second

// errEmptied is returned by an operation during which the catalogue was emptied. It may be repeated.
var errEmptied = fmt.Errorf("the catalogue was emptied: %w", registry.ErrRebuilding)

// wake tells the follower and the questions that wait that the catalogue was emptied.
func (c *Catalogue) wake() {
	c.announce()
	select {
	case c.emptied <- struct{}{}:
	default:
	}
}

// update runs f in a write transaction.
func (c *Catalogue) update(ctx context.Context, f func(*sql.Tx) error) error {
	return asCorrupt(c.db.Update(ctx, f))
}

// asCorrupt makes the error of a file that cannot be replaced match [ErrCorrupt].
func asCorrupt(err error) error {
	if errors.Is(err, checkeddb.ErrNotRemoved) {
		return fmt.Errorf("%w (%w)", ErrCorrupt, err)
	}
	return err
}

// exec is update for one statement.
func (c *Catalogue) exec(ctx context.Context, query string, args ...any) error {
	return c.update(ctx, func(tx *sql.Tx) error {
		_, err := tx.Exec(query, args...)
		return err
	})
}

// progress is how far the catalogue is. It is being rebuilt until the watermark has reached the goal.
type progress struct{ watermark, goal int64 }

func (p progress) missing() int64 { return max(p.goal-p.watermark, 0) }

// view runs f on one moment of the catalogue, however far that is. It runs f again on the file that replaces a damaged one.
func view[T any](ctx context.Context, c *Catalogue, f func(*sql.Tx, progress) (T, error)) (out T, err error) {
	err = c.db.View(ctx, func(tx *sql.Tx) error {
		var p progress
		err := tx.QueryRowContext(ctx, "SELECT w.value, g.value FROM meta w, meta g WHERE w.key = 'watermark' AND g.key = 'goal'").Scan(&p.watermark, &p.goal)
		if err == nil {
			out, err = f(tx, p)
		}
		return err
	})
	if err != nil {
		var none T
		return none, asCorrupt(err)
	}
	return out, nil
}

// whole is [view] for an answer that would be wrong without some of the records. It gives [registry.ErrRebuilding] in its place.
func whole[T any](ctx context.Context, c *Catalogue, f func(*sql.Tx, progress) (T, error)) (T, error) {
	for timeout := time.After(rebuildWait); ; {
		changed := c.Changed()
		out, err := view(ctx, c, func(tx *sql.Tx, p progress) (none T, _ error) {
			if p.missing() > 0 {
				return none, fmt.Errorf("the catalogue has %d of %d entries: %w", p.watermark, p.goal, registry.ErrRebuilding)
			}
			return f(tx, p)
		})
		if !errors.Is(err, registry.ErrRebuilding) {
			return out, err
		}
		select {
		case <-changed:
		case <-timeout:
			return out, err
		case <-ctx.Done():
			return out, ctx.Err()
		}
	}
}

// Rebuilding reports whether the catalogue, since it was last emptied, still lacks records that were registered before, and whether it
// lacks the files of such records.
func (c *Catalogue) Rebuilding(ctx context.Context) (records, files bool, err error) {
	files, err = view(ctx, c, func(tx *sql.Tx, p progress) (bool, error) {
		records = p.missing() > 0
		return rebuildingFiles(ctx, tx, p)
	})
	if err != nil {
		return false, false, fmt.Errorf("progress of the catalogue: %w", err)
	}
	return records, files, nil
}

func rebuildingFiles(ctx context.Context, tx *sql.Tx, p progress) (unlisted bool, err error) {
	if p.goal > 0 {
		err = tx.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM unlisted WHERE due = 0 AND seq < ?)", p.goal).Scan(&unlisted)
	}
	return p.missing() > 0 || unlisted, err
}

// collect returns the rows of a query, each read by scan.
func collect[T any](ctx context.Context, tx *sql.Tx, scan func(*sql.Rows, *T) error, query string, args ...any) (out []T, err error) {
	rows, err := tx.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var row T
		if err := scan(rows, &row); err != nil {
			return nil, err
		}
		out = append(out, row)
	}
	return out, rows.Err()
}
