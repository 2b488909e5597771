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
	"path/filepath"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"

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
	db   *catalogue.CheckedDB
	keys keyPass

	mu      sync.Mutex // guards changed
	changed chan struct{}
}

// schemaVersion changes with the tables, or with what is put into them.
const schemaVersion = 6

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
const addedSchemas = assignmentSchema + correctionSchema + leftOutSchema + scanSchema + unsavedSchema + questionSchema + fondsSchema + nameSchema +
	renditionSchema + appraisalSchema + pageKeySchema + rereadSchema

// errEmptied is returned by an operation during which the index was emptied. It may be repeated.
var errEmptied = fmt.Errorf("the item index was emptied: %w", registry.ErrRebuilding)

// Open opens the index in dir, which holds nothing else. If there is none, or it is damaged or of an unknown format, an empty one is made.
// If that fails, as on a full disk, each use of the index tries again and returns the error.
func Open(dir string, opts Options) *Index {
	x := &Index{dir: dir, opts: opts, changed: make(chan struct{})}
	x.db = catalogue.NewCheckedDB(catalogue.CheckedOptions{
		Path:   x.path(),
		OwnDir: true, // a damaged index is not kept as evidence: it would keep the text of records that are destroyed later

		WritePragmas: []string{"temp_store(MEMORY)", "secure_delete(1)", "cache_size(-16000)", "journal_size_limit(16777216)"},
		ReadPragmas:  []string{"temp_store(MEMORY)", "cache_size(-8000)"},

		SelectCommits: "SELECT commits FROM progress",
		UpdateCommits: "UPDATE progress SET commits = ?",
		Create:        x.create,
		Resume:        x.resume,
		Damaged:       opts.Damaged,
		Emptied:       x.announce,
		ErrEmptied:    errEmptied,
	})
	_ = x.db.Open()
	return x
}

func (x *Index) path() string { return filepath.Join(x.dir, "index.db") }

// format includes the versions of Unicode and the variants, because a row can only be deleted with the very terms that it was added with.
func (x *Index) format(version int) string {
	return fmt.Sprintf("%d %s %s %x %s", version, unicode.Version, norm.Version, crc32.ChecksumIEEE([]byte(variantTable)), x.opts.Extraction)
}

func (x *Index) resume(conn *catalogue.CheckedConn) error {
	var format string
	var unmigrated bool // it still has recognised text in a table of release 0.4, which no purge would erase
	err := conn.Writer.QueryRow("SELECT format, EXISTS (SELECT 1 FROM sqlite_master WHERE name = 'scan') FROM progress").Scan(&format, &unmigrated)
	if err != nil {
		return err
	}
	missing, known := map[string]string{
		x.format1(): schema2 + schema3 + schema4, x.format(2): schema3 + schema4, x.format(3): schema4 + schema6,
		x.format(4): schema6, x.format(5): schema6, x.format(schemaVersion): "",
	}[format]
	if !known || unmigrated {
		return catalogue.ErrOutdated
	}
	if _, err := conn.Writer.Exec(addedSchemas); err != nil || format == x.format(schemaVersion) {
		return err
	}
	return conn.Commit(func(tx *sql.Tx) error { return x.upgrade(tx, missing) })
}

func (x *Index) create(tx *sql.Tx) error {
	_, err := tx.Exec(schema+schema2+schema3+schema4+addedSchemas+fondsComplete+namesComplete+
		"INSERT INTO progress (format, commits, watermark) VALUES (?, 0, 0)", x.format(schemaVersion))
	return err
}

// Close closes the file.
func (x *Index) Close() error { return x.db.Close() }

// truncateWAL makes all commits durable, and leaves nothing in the WAL of what they deleted.
func (x *Index) truncateWAL() error { return x.db.Use((*catalogue.CheckedConn).TruncateWAL) }

// update runs f in a write transaction.
func (x *Index) update(ctx context.Context, f func(*writer) error) error {
	err := x.db.Update(ctx, func(tx *sql.Tx) error {
		w := newWriter(tx)
		if err := f(w); err != nil {
			return err
		}
		return w.finish()
	})
	if err == nil {
		x.announce()
	}
	return err
}

// view runs f on one moment of the index, and again on the empty index that replaces a damaged one.
func view[T any](ctx context.Context, x *Index, f func(*sql.Tx) (T, error)) (out T, err error) {
	err = x.db.View(ctx, func(tx *sql.Tx) (err error) {
		out, err = f(tx)
		return err
	})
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
