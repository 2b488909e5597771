package catalogue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"dengbei/registry"
	"dengbei/registry/internal/pagesum"
)

// asideSuffix is added to the name of a damaged catalogue. Only the last one is kept.
const asideSuffix = ".damaged"

// rebuildWait is how long a question waits for a rebuild to end. That of a small catalogue goes unnoticed.
const rebuildWait = 3 * time.Second

// errEmptied is returned by an operation during which the catalogue was emptied. It may be repeated.
var errEmptied = fmt.Errorf("the catalogue was emptied: %w", registry.ErrRebuilding)

// use runs f, which must not call use, on the open file. If the file turns out damaged it is replaced, and f's results are void.
func (c *Catalogue) use(f func() error) error {
	c.swap.RLock()
	file, err := c.file, error(nil)
	if file != nil && file.Damage() == nil {
		if err = f(); err != nil {
			noteDamage(file, c.path, err)
			file.CheckPresent()
		}
	}
	closed := c.closed
	c.swap.RUnlock()
	if closed {
		return fmt.Errorf("catalogue: %w", fs.ErrClosed)
	}
	if file != nil && file.Damage() == nil {
		return err
	}
	if err := c.replace(file); err != nil {
		return err
	}
	return errEmptied
}

// noteDamage records an error with which SQLite itself reports damage.
func noteDamage(file *pagesum.File, path string, err error) {
	if e, ok := errors.AsType[*sqlite.Error](err); ok && (e.Code()&0xff == sqlite3.SQLITE_CORRUPT || e.Code()&0xff == sqlite3.SQLITE_NOTADB) {
		file.Fail(fmt.Errorf("%s: %w", path, err))
	}
}

func isFull(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && (e.Code() == sqlite3.SQLITE_FULL || e.Code() == sqlite3.SQLITE_IOERR_SHMSIZE)
}

// replace puts an empty catalogue in the place of a damaged one, unless another caller has. If that fails, the next use tries again.
func (c *Catalogue) replace(damaged *pagesum.File) error {
	c.swap.Lock()
	defer c.swap.Unlock()
	if c.file != damaged || c.closed {
		return nil
	}
	var damage error
	if damaged != nil {
		damage = damaged.Damage()
		_ = c.disconnect() // it is given up
	}
	if err := c.create(damage); err != nil {
		return err
	}
	c.announce()
	select {
	case c.emptied <- struct{}{}:
	default:
	}
	return nil
}

// create makes an empty catalogue. What was there is set aside if it is damaged, and removed otherwise.
func (c *Catalogue) create(damage error) error {
	if damage != nil && c.opts.Damaged != nil {
		c.opts.Damaged(damage)
	}
	for _, suffix := range pagesum.Suffixes() { // the database first: without it, the next start removes the rest
		if aside := c.path + asideSuffix + suffix; damage != nil {
			_ = os.Remove(aside)
			_ = os.Rename(c.path+suffix, aside) // only evidence: failing that, it is removed
		}
		if err := os.Remove(c.path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("open catalogue %s: %w (%w)", c.path, ErrCorrupt, err)
		}
	}
	err := pagesum.Create(c.path)
	if err == nil {
		_, err = c.connect()
	}
	if isFull(err) { // SQLite drops the system's error, by which a starting node knows to wait
		err = fmt.Errorf("%w: %w", syscall.ENOSPC, err)
	}
	if err != nil {
		return fmt.Errorf("open catalogue %s: %w", c.path, err)
	}
	return nil
}

// commit runs f in a write transaction, which it counts.
func (c *Catalogue) commit(ctx context.Context, f func(*sql.Tx) error) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	// A cancelled transaction would cost the connection, and closing the last one deletes the WAL.
	tx, err := c.write.BeginTx(context.WithoutCancel(ctx), nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // after a commit there is nothing to roll back
	if err := f(tx); err != nil {
		return err
	}
	if _, err := tx.Exec("UPDATE meta SET value = ? WHERE key = 'commits'", c.commits+1); err != nil {
		return err
	}
	c.file.SetCommits(c.commits + 1)
	if err := tx.Commit(); err != nil {
		c.file.SetCommits(c.commits)
		return err
	}
	c.commits++
	return nil
}

// update runs f in a write transaction.
func (c *Catalogue) update(ctx context.Context, f func(*sql.Tx) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return c.use(func() error { return c.commit(ctx, f) })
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
	once := func() error {
		tx, err := c.read.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // nothing was written
		var p progress
		err = tx.QueryRowContext(ctx, "SELECT w.value, g.value FROM meta w, meta g WHERE w.key = 'watermark' AND g.key = 'goal'").Scan(&p.watermark, &p.goal)
		if err == nil {
			out, err = f(tx, p)
		}
		return err
	}
	if err = c.use(once); errors.Is(err, errEmptied) {
		err = c.use(once)
	}
	if err != nil {
		var none T
		return none, err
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
