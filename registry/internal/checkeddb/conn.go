package checkeddb

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"sync"

	"dengbei/registry/internal/pagesum"
)

// Conn is the connections to one file. It ends when the database is replaced, and so do its prepared statements.
type Conn struct {
	// Writer has one connection. Rows are changed with [Conn.Commit].
	Writer *sql.DB

	opts    *Options
	file    *pagesum.File
	readers *sql.DB

	mu      sync.Mutex // guards commits, held for a write transaction
	commits int64
}

const maxReaders = 4

func connect(opts *Options) (*Conn, error) {
	file, err := pagesum.Open(opts.Path)
	if err != nil {
		return nil, err
	}

	common := []string{"journal_mode(WAL)", "synchronous(NORMAL)", "busy_timeout(10000)"}
	writer, errWriter := file.Connect(slices.Concat(common, opts.WritePragmas)...)
	readers, errReaders := file.Connect(slices.Concat(common, []string{"query_only(1)"}, opts.ReadPragmas)...)
	if err := errors.Join(errWriter, errReaders); err != nil {
		file.Close()
		return nil, err
	}

	writer.SetMaxOpenConns(1)
	readers.SetMaxOpenConns(maxReaders)
	readers.SetMaxIdleConns(maxReaders)
	return &Conn{Writer: writer, opts: opts, file: file, readers: readers}, nil
}

func (c *Conn) close() error {
	err := errors.Join(c.readers.Close(), c.Writer.Close())
	c.file.Close()
	return err
}

// resume checks a database that was found.
func (c *Conn) resume() error {
	var tables int
	if err := c.Writer.QueryRow("SELECT count(*) FROM sqlite_master").Scan(&tables); err != nil {
		return err
	}
	if tables == 0 { // it was being made, or has lost its whole WAL
		c.file.CheckCommits(0)
		return ErrOutdated
	}

	if err := c.Writer.QueryRow(c.opts.SelectCommits).Scan(&c.commits); err != nil {
		return err
	}
	c.file.CheckCommits(c.commits)
	if err := c.file.Damage(); err != nil || c.opts.Resume == nil {
		return err
	}
	return c.opts.Resume(c)
}

// Commit runs f in a write transaction, which it counts. It cannot be cancelled: that would close the connection, and with it the WAL.
func (c *Conn) Commit(f func(*sql.Tx) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	tx, err := c.Writer.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // after a commit there is nothing to roll back

	if err := f(tx); err != nil {
		return err
	}
	if _, err := tx.Exec(c.opts.UpdateCommits, c.commits+1); err != nil {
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

func (c *Conn) view(ctx context.Context, f func(*sql.Tx) error) error {
	tx, err := c.readers.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // nothing was written
	return f(tx)
}

// TruncateWAL makes all commits durable, and leaves nothing in the WAL of what they deleted.
func (c *Conn) TruncateWAL() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var busy, frames, copied int
	if err := c.Writer.QueryRow("PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &frames, &copied); err != nil {
		return err
	}
	if busy != 0 {
		return errors.New("a reader keeps the WAL in use")
	}

	// Cached pages may have copies of deleted rows in their unallocated space, and would bring them into the next WAL.
	_, err := c.Writer.Exec("PRAGMA shrink_memory")
	return err
}
