// Package checkeddb keeps a SQLite database that can be filled again from elsewhere. Every page that is read is checked, and a database that
// is damaged or outdated is replaced by an empty one. Filling it is left to its owner.
//
// The database is in WAL mode, so readers do not wait for the writer. Commits are not synced: a power failure may take the last ones.
package checkeddb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"dengbei/registry/internal/pagesum"
)

// Options describe a database. None of the functions may call the [DB].
type Options struct {
	Path string

	// OwnDir says that the directory of Path holds nothing else. It is then deleted and made with the database.
	OwnDir bool

	// KeepDamaged keeps the last damaged database as evidence, with [AsideSuffix] added to Path. It has no effect with OwnDir.
	KeepDamaged bool

	// WritePragmas and ReadPragmas are added to those of the connections, for example "cache_size(-8000)".
	WritePragmas, ReadPragmas []string

	// SelectCommits and UpdateCommits read and write the count of write transactions, which shows that a WAL has lost some.
	SelectCommits, UpdateCommits string

	// Create makes the tables of an empty database.
	Create func(*sql.Tx) error

	// Resume checks the format of a database that was found, and may upgrade it. With an error the database is outdated. It may be nil.
	Resume func(*Conn) error

	// Damaged is told of damage before the database is replaced. It may be nil.
	Damaged func(error)

	// Emptied is called when an operation has had the database replaced. It may be nil.
	Emptied func()

	// ErrEmptied is what that operation returns. It must not be nil.
	ErrEmptied error
}

// AsideSuffix is added to the path of a damaged database that is kept.
const AsideSuffix = ".damaged"

// DB is a database that repairs itself. It is safe for concurrent use.
type DB struct {
	opts Options

	mu     sync.RWMutex // guards the fields below; shared during an operation
	conn   *Conn        // nil until it is opened, and while it cannot be replaced
	closed bool
}

// New returns a database that is not open yet.
func New(opts Options) *DB { return &DB{opts: opts} }

// Open opens the database unless it is open. If there is none, or it is damaged or outdated, an empty one is made. If that fails, as on a
// full disk, each use tries again.
func (db *DB) Open() error {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.conn != nil || db.closed {
		return nil
	}
	return db.open()
}

// Close closes the database for good.
func (db *DB) Close() error {
	db.mu.Lock()
	defer db.mu.Unlock()
	conn := db.conn
	db.conn, db.closed = nil, true
	if conn == nil {
		return nil
	}
	return conn.close()
}

// Use runs f, which must not call db. If the database turns out damaged, or f returns [ErrOutdated], it is replaced. The results of f are
// void then, and Use returns [Options.ErrEmptied].
func (db *DB) Use(f func(*Conn) error) error {
	var err error
	db.mu.RLock()
	conn, closed := db.conn, db.closed
	if conn != nil && conn.file.Damage() == nil {
		err = f(conn)
		conn.file.Note(err)
		conn.file.CheckPresent()
	}
	db.mu.RUnlock()

	if closed {
		return fmt.Errorf("%s: %w", db.opts.Path, fs.ErrClosed)
	}
	if conn != nil && conn.file.Damage() == nil && !errors.Is(err, ErrOutdated) {
		return err
	}

	if err := db.repair(conn); err != nil {
		return err
	}
	return db.opts.ErrEmptied
}

// Update runs f in a write transaction. ctx counts only before that begins.
func (db *DB) Update(ctx context.Context, f func(*sql.Tx) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return db.Use(func(c *Conn) error { return c.Commit(f) })
}

// View runs f on one moment of the database, and again on the empty one if it had to be replaced.
func (db *DB) View(ctx context.Context, f func(*sql.Tx) error) error {
	view := func(c *Conn) error { return c.view(ctx, f) }
	err := db.Use(view)
	if errors.Is(err, db.opts.ErrEmptied) {
		err = db.Use(view)
	}
	return err
}

// repair replaces old, unless another caller has. If old is nil, the last attempt has failed.
func (db *DB) repair(old *Conn) (err error) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.conn != old || db.closed {
		return nil
	}

	if old == nil {
		err = db.open()
	} else {
		db.conn = nil
		err = db.replace(old)
	}
	if err == nil && db.opts.Emptied != nil {
		db.opts.Emptied()
	}
	return err
}

func (db *DB) open() error {
	conn, err := connect(&db.opts)
	switch {
	case errors.Is(err, pagesum.ErrUnchecked), errors.Is(err, fs.ErrNotExist) && !pagesum.Remains(db.opts.Path):
		return db.create(nil)
	case err != nil:
		return db.create(err)
	}

	if err := conn.resume(); err != nil {
		conn.file.Note(err)
		return db.replace(conn)
	}
	db.conn = conn
	return nil
}

// replace closes a database that is damaged or outdated, and makes an empty one.
func (db *DB) replace(old *Conn) error {
	damage := old.file.Damage()
	_ = old.close() // nothing more is expected of it
	return db.create(damage)
}

// create makes an empty database in the place of whatever is there.
func (db *DB) create(damage error) error {
	if damage != nil && db.opts.Damaged != nil {
		db.opts.Damaged(damage)
	}
	if err := db.remove(damage != nil && db.opts.KeepDamaged); err != nil {
		return fmt.Errorf("create %s: %w: %w", db.opts.Path, ErrNotRemoved, err)
	}

	err := db.createEmpty()
	if isFull(err) { // SQLite drops the system's error, by which a starting node knows to wait
		err = fmt.Errorf("%w: %w", syscall.ENOSPC, err)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", db.opts.Path, err)
	}
	return nil
}

func (db *DB) remove(setAside bool) error {
	path := db.opts.Path
	if db.opts.OwnDir {
		return os.RemoveAll(filepath.Dir(path))
	}

	for _, suffix := range pagesum.Suffixes() { // the database first: without it, the next start removes the rest
		if setAside {
			aside := path + AsideSuffix + suffix
			_ = os.Remove(aside)
			_ = os.Rename(path+suffix, aside) // only evidence: failing that, it is removed
		}
		if err := os.Remove(path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (db *DB) createEmpty() error {
	if db.opts.OwnDir {
		if err := os.MkdirAll(filepath.Dir(db.opts.Path), 0o700); err != nil {
			return err
		}
	}
	if err := pagesum.Create(db.opts.Path); err != nil {
		_ = os.Remove(db.opts.Path) // the next attempt would report a part of it as damage
		return err
	}

	conn, err := connect(&db.opts)
	if err != nil {
		return err
	}
	if err := conn.Commit(db.opts.Create); err != nil {
		return errors.Join(err, conn.close())
	}
	db.conn = conn
	return nil
}

func isFull(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && (e.Code() == sqlite3.SQLITE_FULL || e.Code() == sqlite3.SQLITE_IOERR_SHMSIZE)
}
