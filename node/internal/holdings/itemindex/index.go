// Package itemindex finds the items (件) of a centre's records by words and filters.
//
// The index is derived from the registry's log and the item lists, so deleting its directory loses only work. Every page that is read is
// checked. A damaged file is replaced by an empty one, and every answer says what is not indexed yet.
//
// Hits are not ranked. After the exact ones they come sorted by a field, or newest record first and then in the order of its list. A
// rebuild changes neither, and a page costs the same however many items match.
package itemindex

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"dengbei/registry"
	"dengbei/registry/catalogue"
)

// Options are the settings of an [Index].
type Options struct {
	// TakenOver returns the closed centres whose records are indexed too. When they change, the index is filled anew. It may be nil.
	TakenOver func() []string

	Centre string     // whose records are indexed
	Log    func() Log // the registry's state as it is now

	// UnitName returns a unit's present name. It is looked up for each search, because names change.
	UnitName func(unit string) string

	// Extraction names how text is extracted from files. An index that was filled in another way is filled again.
	Extraction string

	// Damaged is told of damage before the file is replaced. It may be nil, and must not call the index.
	Damaged func(error)
}

// Index is an open index. It is safe for concurrent use.
type Index struct {
	dir  string
	opts Options

	swap   sync.RWMutex           // guards the fields below; shared during an operation
	file   *catalogue.CheckedFile // nil if a damaged file could not be replaced
	write  *sql.DB
	read   *sql.DB
	closed bool

	writing sync.Mutex // guards commits, held for a write transaction
	commits int64

	mu      sync.Mutex // guards changed
	changed chan struct{}
}

// schemaVersion changes with the tables, or with what is put into them.
const schemaVersion = 4

// A row of item, text, pending and the two FTS5 tables has the item's [key] as its rowid.
//
// metadata_terms has every item. text_terms has the items with text, with their metadata again: so all words of a search are looked
// for in one row, and no row is rewritten when its text arrives. FTS5 skips whole pages of a term's rows and reads through the
// rest, so small pages make a search for several common terms faster.
const schema = `
CREATE TABLE progress (
	format TEXT, commits INTEGER, watermark INTEGER, record_seq INTEGER, record_mark BLOB, root_seq INTEGER, root_mark BLOB
);
CREATE TABLE unit (id TEXT PRIMARY KEY) WITHOUT ROWID;
CREATE TABLE record (seq INTEGER PRIMARY KEY, number TEXT NOT NULL, unit TEXT NOT NULL, root INTEGER, destroyed INTEGER NOT NULL);
CREATE TABLE waiting (seq INTEGER PRIMARY KEY, unit TEXT NOT NULL, registered_at INTEGER NOT NULL, due INTEGER);
CREATE INDEX waiting_due ON waiting (due, seq);
CREATE INDEX waiting_unit ON waiting (unit, due, registered_at);
CREATE TABLE ended (seq INTEGER PRIMARY KEY);
CREATE TABLE purging (seq INTEGER PRIMARY KEY);
CREATE TABLE item (id INTEGER PRIMARY KEY, json BLOB NOT NULL);
CREATE TABLE text (id INTEGER PRIMARY KEY, content TEXT NOT NULL);
CREATE TABLE pending (id INTEGER PRIMARY KEY, due INTEGER NOT NULL, failures INTEGER NOT NULL);
CREATE INDEX pending_due ON pending (due, id);
CREATE TABLE date_year (year INTEGER PRIMARY KEY);
CREATE TABLE tally (
	depth INTEGER, fonds TEXT, year INTEGER, volume TEXT, unit TEXT, secrecy INTEGER, items INTEGER, pending INTEGER, texts INTEGER,
	PRIMARY KEY (depth, fonds, year, volume, unit, secrecy)
) WITHOUT ROWID;
CREATE VIRTUAL TABLE metadata_terms USING fts5 (terms, content='', columnsize=0, tokenize="ascii tokenchars '_$'");
CREATE VIRTUAL TABLE text_terms USING fts5 (terms, content='', columnsize=0, tokenize="ascii tokenchars '_$'");
INSERT INTO metadata_terms (metadata_terms, rank) VALUES ('secure-delete', 1), ('pgsz', 1000), ('hashsize', 4000000);
INSERT INTO text_terms (text_terms, rank) VALUES ('secure-delete', 1), ('pgsz', 1000), ('hashsize', 4000000);
`

// addedSchemas are those that an index of any version may lack.
const addedSchemas = assignmentSchema + scanSchema + questionSchema

// errEmptied is returned by an operation during which the index was emptied. It may be repeated.
var errEmptied = fmt.Errorf("the item index was emptied: %w", registry.ErrRebuilding)

// Open opens the index in dir, which holds nothing else. If there is none, or it is damaged or of an unknown format, an empty one is made.
// If that fails, as on a full disk, each use of the index tries again and returns the error.
func Open(dir string, opts Options) *Index {
	x := &Index{dir: dir, opts: opts, changed: make(chan struct{})}
	file, err := catalogue.OpenChecked(x.path())
	if err == nil {
		if err = x.connect(file, x.resume); err == nil {
			return x
		}
		err = file.Damage()
	} else if left, _ := os.ReadDir(dir); len(left) == 0 {
		err = nil
	}
	_ = x.create(err)
	return x
}

func (x *Index) path() string { return filepath.Join(x.dir, "index.db") }

// format includes the versions of Unicode and the variants, because a row can only be deleted with the very terms that it was added with.
func (x *Index) format(version int) string {
	return fmt.Sprintf("%d %s %s %x %s", version, unicode.Version, norm.Version, crc32.ChecksumIEEE([]byte(variantTable)), x.opts.Extraction)
}

// connect opens the connections and calls prepare. It closes file if it fails.
func (x *Index) connect(file *catalogue.CheckedFile, prepare func() error) error {
	u := url.URL{Scheme: "file", Opaque: url.PathEscape(x.path())}
	dsn := u.String() + "?" + file.Parameters() + "&_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_pragma=temp_store(MEMORY)"
	// Commits are not synced: what a power failure takes is indexed again.
	write, errWrite := sqlite.NewConnector(dsn + "&_pragma=synchronous(NORMAL)&_pragma=secure_delete(1)&_pragma=cache_size(-16000)" +
		"&_pragma=journal_size_limit(16777216)")
	read, errRead := sqlite.NewConnector(dsn + "&_pragma=query_only(1)&_pragma=cache_size(-8000)")
	if err := errors.Join(errWrite, errRead); err != nil {
		file.Close()
		return err
	}
	x.file, x.write, x.read = file, sql.OpenDB(write), sql.OpenDB(read)
	x.write.SetMaxOpenConns(1)
	x.read.SetMaxOpenConns(4)
	x.read.SetMaxIdleConns(4)
	err := file.Damage()
	if err == nil {
		err = prepare()
	}
	if err != nil {
		x.noteDamage(file, err)
		return errors.Join(err, x.disconnect())
	}
	return nil
}

func (x *Index) resume() error {
	var format string
	if err := x.write.QueryRow("SELECT format, commits FROM progress").Scan(&format, &x.commits); err != nil {
		return err
	}
	missing, known := map[string]string{
		x.format1(): schema2 + schema3 + schema4, x.format(2): schema3 + schema4, x.format(3): schema4, x.format(schemaVersion): "",
	}[format]
	if !known {
		return fmt.Errorf("item index of format %q, want %q", format, x.format(schemaVersion))
	}
	x.file.CheckCommits(x.commits)
	if err := x.file.Damage(); err != nil {
		return err
	}
	if _, err := x.write.Exec(addedSchemas); err != nil || missing == "" {
		return err
	}
	return x.commit(func(tx *sql.Tx) error { return x.upgrade(tx, missing) })
}

// create makes an empty index. A damaged one is not kept as evidence: it would keep the text of records that are destroyed later.
func (x *Index) create(damage error) error {
	if damage != nil && x.opts.Damaged != nil {
		x.opts.Damaged(damage)
	}
	if err := errors.Join(os.RemoveAll(x.dir), os.MkdirAll(x.dir, 0o700)); err != nil {
		return fmt.Errorf("create the item index: %w", err)
	}
	file, err := catalogue.CreateChecked(x.path())
	if err == nil {
		x.commits = 0
		err = x.connect(file, func() error {
			return x.commit(func(tx *sql.Tx) error {
				_, err := tx.Exec(schema+schema2+schema3+schema4+addedSchemas+
					"INSERT INTO progress (format, commits, watermark) VALUES (?, 0, 0)", x.format(schemaVersion))
				return err
			})
		})
	}
	if err != nil {
		return fmt.Errorf("create the item index %s: %w", x.path(), err)
	}
	return nil
}

func (x *Index) disconnect() error {
	err := errors.Join(x.read.Close(), x.write.Close())
	x.file.Close()
	x.file = nil
	return err
}

// Close closes the file.
func (x *Index) Close() error {
	x.swap.Lock()
	defer x.swap.Unlock()
	if x.closed = true; x.file == nil {
		return nil
	}
	return x.disconnect()
}

// noteDamage records an error with which SQLite itself reports damage.
func (x *Index) noteDamage(file *catalogue.CheckedFile, err error) {
	if e, ok := errors.AsType[*sqlite.Error](err); ok && (e.Code()&0xff == sqlite3.SQLITE_CORRUPT || e.Code()&0xff == sqlite3.SQLITE_NOTADB) {
		file.Fail(fmt.Errorf("%s: %w", x.path(), err))
	}
}

// use runs f on the open file. If the file turns out damaged or of another log it is replaced, and f's results are void.
func (x *Index) use(f func() error) error {
	x.swap.RLock()
	file, closed, err := x.file, x.closed, error(nil)
	if file != nil && file.Damage() == nil {
		err = f()
		x.noteDamage(file, err)
		file.CheckPresent()
	}
	x.swap.RUnlock()
	if closed {
		return fmt.Errorf("item index: %w", fs.ErrClosed)
	}
	if file != nil && file.Damage() == nil && !errors.Is(err, errOtherLog) {
		return err
	}
	if err := x.replace(file); err != nil {
		return err
	}
	return errEmptied
}

// replace puts an empty index in the place of old, unless another caller has. If that fails, the next use tries again.
func (x *Index) replace(old *catalogue.CheckedFile) error {
	x.swap.Lock()
	defer x.swap.Unlock()
	if x.file != old || x.closed {
		return nil
	}
	var damage error
	if old != nil {
		damage = old.Damage()
		_ = x.disconnect() // the file is given up
	}
	if err := x.create(damage); err != nil {
		return err
	}
	x.announce()
	return nil
}

// commit runs f in a write transaction. It cannot be cancelled: that would close the connection, and with it the WAL.
func (x *Index) commit(f func(*sql.Tx) error) error {
	x.writing.Lock()
	defer x.writing.Unlock()
	tx, err := x.write.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // after a commit there is nothing to roll back
	if err := f(tx); err != nil {
		return err
	}
	if _, err := tx.Exec("UPDATE progress SET commits = ?", x.commits+1); err != nil {
		return err
	}
	x.file.SetCommits(x.commits + 1)
	if err := tx.Commit(); err != nil {
		x.file.SetCommits(x.commits)
		return err
	}
	x.commits++
	return nil
}

// update runs f in a write transaction.
func (x *Index) update(ctx context.Context, f func(*writer) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := x.use(func() error {
		return x.commit(func(tx *sql.Tx) error {
			w := newWriter(tx)
			if err := f(w); err != nil {
				return err
			}
			return w.finish()
		})
	})
	if err == nil {
		x.announce()
	}
	return err
}

// view runs f on one moment of the index, and again on the empty index that replaces a damaged one.
func view[T any](ctx context.Context, x *Index, f func(*sql.Tx) (T, error)) (out T, err error) {
	once := func() error {
		tx, err := x.read.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // nothing was written
		out, err = f(tx)
		return err
	}
	if err = x.use(once); errors.Is(err, errEmptied) {
		err = x.use(once)
	}
	if err == nil {
		return out, nil
	}
	var none T
	if errors.Is(err, ErrQuery) {
		return none, err
	}
	if ctx.Err() != nil { // an interrupted statement says something else
		err = ctx.Err()
	}
	return none, fmt.Errorf("read the item index: %w", err)
}

// Changed returns a channel that is closed when the index changes. To miss nothing, take the channel first, then read.
func (x *Index) Changed() <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.changed
}

func (x *Index) announce() {
	x.mu.Lock()
	defer x.mu.Unlock()
	close(x.changed)
	x.changed = make(chan struct{})
}

// collect returns the rows of a query. fields says where the columns of a row go.
func collect[T any](ctx context.Context, tx *sql.Tx, fields func(*T) []any, query string, args ...any) (out []T, err error) {
	rows, err := tx.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var row T
		if err := rows.Scan(fields(&row)...); err != nil {
			return nil, err
		}
		out = append(out, row)
	}
	return out, rows.Err()
}

// column is [collect] for a query of one column.
func column[T any](ctx context.Context, tx *sql.Tx, query string, args ...any) ([]T, error) {
	return collect(ctx, tx, func(v *T) []any { return []any{v} }, query, args...)
}
