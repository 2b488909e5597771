// Package catalogue answers questions about registered records: lists, filters and full text.
//
// It is derived: a SQLite file that follows the registry's state by watermark, the position up to which it has read.
// It promises nothing by itself. Numbers, digests and proofs are read from the state, and every answer says how far
// the catalogue is. Deleting the file loses nothing; it is filled again from the state.
//
// Every page that is read is checked against a checksum. A damaged file is set aside and filled again. Meanwhile a question whose answer
// would be incomplete fails with [registry.ErrRebuilding].
//
// Titles are cut into single Chinese characters and searched for as phrases, so that any part of a title is found,
// also one of two characters.
package catalogue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"

	"dengbei/registry/internal/checkeddb"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ErrCorrupt is returned for a file that is no catalogue and cannot be replaced by an empty one.
var ErrCorrupt = errors.New("catalogue cannot be read: delete its file, it is filled again from the registry")

// Source is the registry's state. If it has the method [registry.State.Sync], the catalogue calls that before it stores what it has read.
type Source interface {
	// Size returns the position of the next leaf.
	Size() uint64

	// Records returns at most limit records from position seq on, in order. Some positions hold none.
	Records(seq uint64, limit int) ([]*registrypb.Record, error)

	// Ended returns the records that notices ended, at most limit, in the order of the notices from position seq on.
	Ended(seq uint64, limit int) ([]*registrypb.Record, error)

	// Changed returns a channel that is closed when there may be more records.
	Changed() <-chan struct{}
}

// Details are what only some centres may read of a record.
type Details struct {
	Title string
	Files uint64
	Bytes uint64
	Terms Terms
	Batch string // the registrant's name for several deliveries
	Form  string // in which it was handed in

	Converts string // number of the record whose content it has in other formats

	UnreadTerms bool // it has retention terms that only its files tell: see [Catalogue.UnreadTerms]
}

// Options are the settings of a [Catalogue].
type Options struct {
	// Unseal opens the sealed fields of a record that this centre may read. It is called once for each record, by the
	// goroutine that catches up; ok is false for others' records, whose open title is used. nil opens none.
	Unseal func(*registrypb.Record) (details Details, ok bool)

	// Case returns the ID of the case that a record is from, as far as this centre may know it; it is also called for others' records. nil
	// knows none.
	Case func(*registrypb.Record) string

	// Listed reports whether the files of a record are to be found by their digests here: see [Catalogue.PutFiles]. nil is
	// for none.
	Listed func(*registrypb.Record) bool

	// Looked returns when a record that is kept here was last inspected, and what came of it; ok is false for others' records. nil is for none.
	// See [Catalogue.Looks].
	Looked func(*registrypb.Record) (look Look, ok bool)

	// Size returns the registry's [Source.Size]. A catalogue that is emptied counts as being rebuilt until it has read that far. nil is 0.
	Size func() uint64

	// Damaged is told of damage, with the file's name, before the file is replaced. It must not call the catalogue. It may be nil.
	Damaged func(error)
}

// Catalogue is an open catalogue. List may be called concurrently with everything; one goroutine at a time follows.
type Catalogue struct {
	path    string
	opts    Options
	anew    chan struct{} // a value: the follower is to begin anew
	emptied chan struct{} // a value: a damaged file was replaced
	db      *checkeddb.DB

	mu      sync.Mutex    // guards changed, held for an instant
	changed chan struct{} // closed and replaced when the watermark has moved
}

// schemaVersion changes when the tables do, or what is put into them; a file of another version is filled anew.
const schemaVersion = 16

const schema = `
CREATE TABLE meta (key TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE record (
	seq INTEGER PRIMARY KEY,
	number TEXT NOT NULL,
	authority TEXT NOT NULL,
	registrant TEXT NOT NULL,
	title TEXT NOT NULL,
	class TEXT NOT NULL,
	registered_at INTEGER NOT NULL,
	files INTEGER NOT NULL,
	bytes INTEGER NOT NULL,
	submission BLOB NOT NULL,
	ended INTEGER NOT NULL
);
CREATE INDEX record_authority ON record (authority, seq);
CREATE INDEX record_registrant ON record (registrant, seq);
CREATE INDEX record_class ON record (class, seq);
CREATE INDEX record_ended ON record (ended, seq) WHERE ended > 0;
CREATE VIRTUAL TABLE words USING fts5 (segments, content='', tokenize='unicode61');
CREATE VIRTUAL TABLE ended_words USING fts5 (segments, content='', tokenize='unicode61');
CREATE TABLE unlisted (seq INTEGER PRIMARY KEY, due INTEGER NOT NULL);
CREATE INDEX unlisted_due ON unlisted (due, seq);
CREATE TABLE fresh (seq INTEGER PRIMARY KEY, keys BLOB NOT NULL);
CREATE TABLE file (place INTEGER PRIMARY KEY, entries BLOB NOT NULL);
CREATE TABLE look (seq INTEGER PRIMARY KEY, at INTEGER NOT NULL, failed INTEGER NOT NULL);
CREATE INDEX look_at ON look (at, seq);
CREATE INDEX look_failed ON look (at, seq) WHERE failed > 0;
CREATE TABLE tally (
	authority TEXT, year INTEGER, class TEXT, records INTEGER, files INTEGER, bytes INTEGER, ended INTEGER,
	PRIMARY KEY (authority, year, class)
) WITHOUT ROWID;
CREATE TABLE format (id TEXT PRIMARY KEY, name TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE grouped (name TEXT, seq INTEGER, PRIMARY KEY (name, seq)) WITHOUT ROWID;
CREATE TABLE unit (registrant TEXT PRIMARY KEY, authority TEXT, first_at INTEGER) WITHOUT ROWID;
CREATE TABLE formed (
	authority TEXT, registrant TEXT, year INTEGER, retention INTEGER, digitised INTEGER, records INTEGER,
	PRIMARY KEY (authority, registrant, year, retention, digitised)
) WITHOUT ROWID;
CREATE TABLE unread_terms (seq INTEGER PRIMARY KEY, due INTEGER NOT NULL);
CREATE INDEX unread_terms_due ON unread_terms (due, seq);
CREATE TABLE derived_terms (seq INTEGER PRIMARY KEY, formed INTEGER, retention INTEGER, digitised INTEGER, uncounted INTEGER);
CREATE INDEX derived_terms_uncounted ON derived_terms (uncounted);
CREATE TABLE item_terms (seq INTEGER PRIMARY KEY, first INTEGER, alone INTEGER, verdicts INTEGER, keep_until INTEGER, look_back INTEGER);
CREATE INDEX item_terms_alone ON item_terms (alone);
CREATE INDEX item_terms_look_back ON item_terms (look_back);
INSERT INTO meta VALUES ('watermark', 0), ('fresh', 0), ('runs', 0), ('goal', 0), ('commits', 0);
`

const dropAll = `
DROP TABLE IF EXISTS record; DROP TABLE IF EXISTS words; DROP TABLE IF EXISTS meta;
DROP TABLE IF EXISTS unlisted; DROP TABLE IF EXISTS fresh; DROP TABLE IF EXISTS file;
DROP TABLE IF EXISTS tally; DROP TABLE IF EXISTS unit; DROP TABLE IF EXISTS formed; DROP TABLE IF EXISTS grouped;
DROP TABLE IF EXISTS look; DROP TABLE IF EXISTS format; DROP TABLE IF EXISTS ended_words;
DROP TABLE IF EXISTS unread_terms; DROP TABLE IF EXISTS derived_terms; DROP TABLE IF EXISTS item_terms;
DROP TABLE IF EXISTS later_end;
`

// Open opens the catalogue at path, or makes an empty one. A file that cannot be read or has an older form is replaced
// by an empty one.
func Open(path string, opts Options) (*Catalogue, error) {
	c := &Catalogue{path: path, opts: opts, anew: make(chan struct{}, 1), emptied: make(chan struct{}, 1), changed: make(chan struct{})}
	c.db = checkeddb.New(checkeddb.Options{
		Path:          path,
		KeepDamaged:   true,
		SelectCommits: "SELECT value FROM meta WHERE key = 'commits'",
		UpdateCommits: "UPDATE meta SET value = ? WHERE key = 'commits'",
		Create:        c.empty,
		Resume:        checkVersion,
		Damaged:       opts.Damaged,
		Emptied:       c.wake,
		ErrEmptied:    errEmptied,
	})
	if err := c.db.Open(); err != nil {
		return nil, fmt.Errorf("open catalogue: %w", asCorrupt(err))
	}
	return c, nil
}

func (c *Catalogue) size() uint64 {
	if c.opts.Size == nil {
		return 0
	}
	return c.opts.Size()
}

func checkVersion(conn *checkeddb.Conn) error {
	var version int
	if err := conn.Writer.QueryRow("PRAGMA user_version").Scan(&version); err != nil {
		return err
	}
	if version != schemaVersion {
		return checkeddb.ErrOutdated
	}
	_, err := conn.Writer.Exec(laterEndSchema)
	return err
}

// reset empties the catalogue in one transaction.
func (c *Catalogue) reset() error {
	if err := c.update(context.Background(), c.empty); !errors.Is(err, errEmptied) {
		return err
	}
	return nil
}

func (c *Catalogue) empty(tx *sql.Tx) error {
	_, err := tx.Exec(dropAll + schema + laterEndSchema + fmt.Sprintf("UPDATE meta SET value = %d WHERE key = 'goal'; PRAGMA user_version = %d", c.size(), schemaVersion))
	return err
}

// Close closes the file.
func (c *Catalogue) Close() error { return c.db.Close() }

// Watermark returns the position up to which the catalogue has read: the records before it are in it.
func (c *Catalogue) Watermark(ctx context.Context) (uint64, error) {
	w, err := view(ctx, c, func(_ *sql.Tx, p progress) (int64, error) { return p.watermark, nil })
	if err != nil {
		return 0, fmt.Errorf("watermark of the catalogue: %w", err)
	}
	return uint64(w), nil
}

// Changed returns a channel that is closed when the watermark has moved. To miss nothing, take the channel first, then read.
func (c *Catalogue) Changed() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}

func (c *Catalogue) announce() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.changed)
	c.changed = make(chan struct{})
}

// Filter selects records. Zero fields select all.
type Filter struct {
	Authorities []string // codes, any of them
	Registrant  string   // ID of the unit that keeps them: see [registry.CurrentUnit]
	Formerly    bool     // with Registrant: also what was assigned from it to its successors
	Class       string
	Case        string // ID of the case that they are from
	Batch       string
	Form        string
	Converts    string  // number of the record whose content they have in other formats
	FileFormat  string  // ID of a [Format] that one of their files has
	Ended       Ended   // in force or not
	Text        string  // words separated by blanks, each a part of the title
	Since       int64   // registered at this instant or later, in milliseconds since 1970-01-01 UTC
	Until       int64   // registered before this instant
	FromSeq     uint64  // at this position of the log or a later one
	ToSeq       *uint64 // before this position; nil for all

	// BeforeSeq continues a list: the records before this position. 0 = from the newest. Records that arrive meanwhile change
	// nothing in what follows.
	BeforeSeq uint64
	// AfterSeq, if set, lists oldest first: the records after this position.
	AfterSeq *uint64
	// Limit is the most rows to return. 0 = 100, at most 1000.
	Limit int
}

// Ended selects records by whether a notice ended them.
type Ended int

// Which records a [Filter] selects. The last two are kinds of leaves.
const (
	Any        Ended = 0
	InForce    Ended = -1
	Cancelled  Ended = Ended(tlog.LeafCancellation)
	Superseded Ended = Ended(tlog.LeafSupersession)
	Destroyed  Ended = Ended(tlog.LeafDestruction)
)

// Row is a record as lists show it.
type Row struct {
	Seq          uint64
	Number       string
	Authority    string
	Registrant   string
	Title        string // empty if it is closed to this centre
	Class        string
	RegisteredAt int64 // milliseconds since 1970-01-01 UTC
	Files        uint64
	Bytes        uint64
	Submission   []byte
}

const (
	defaultLimit = 100
	maxLimit     = 1000
)

// List returns the records that f selects, newest first unless f.AfterSeq is set, and the watermark that the answer is
// true for.
func (c *Catalogue) List(ctx context.Context, f Filter) (rows []Row, watermark uint64, err error) {
	rows, err = whole(ctx, c, func(tx *sql.Tx, p progress) ([]Row, error) {
		watermark = uint64(p.watermark)
		q, err := f.query(ctx, tx, p.watermark)
		if err != nil || q.text == "" {
			return nil, err
		}
		return collect(ctx, tx, func(found *sql.Rows, r *Row) error {
			var seq, files, bytes int64
			err := found.Scan(&seq, &r.Number, &r.Authority, &r.Registrant, &r.Title, &r.Class, &r.RegisteredAt, &files, &bytes, &r.Submission)
			r.Seq, r.Files, r.Bytes = uint64(seq), uint64(files), uint64(bytes)
			return err
		}, q.text, q.args...)
	})
	if err != nil {
		return nil, 0, fmt.Errorf("list records: %w", err)
	}
	return rows, watermark, nil
}
