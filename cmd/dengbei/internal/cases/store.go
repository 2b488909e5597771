package cases

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"time"

	"modernc.org/sqlite"

	"dengbei/node/durable"
)

// Store has the cases of one job, below one directory:
//
//	cases.db         a row for each version of a case, with its outcome, and one for each batch
//	incoming/<name>  a case while it arrives; its row makes it count
//	files/<name>     a case's folder and description, see [Store.RemoveSpareFiles]
//	sending/<batch>  hard links to these, while a batch is submitted
//
// It is safe for concurrent use.
type Store struct {
	dir string
	db  *sql.DB

	mu sync.Mutex // held for each change, so that a case is in files before a batch takes it
}

const (
	databaseName = "cases.db"
	incomingName = "incoming"
	filesName    = "files"
	sendingName  = "sending"
)

const schema = `
CREATE TABLE IF NOT EXISTS cases (
	serial INTEGER PRIMARY KEY, id TEXT NOT NULL, version INTEGER NOT NULL, received_millis INTEGER NOT NULL,
	terms TEXT NOT NULL, folder TEXT NOT NULL, content TEXT NOT NULL, size_bytes INTEGER NOT NULL, dir TEXT NOT NULL UNIQUE,
	has_files INTEGER NOT NULL DEFAULT 1, state TEXT NOT NULL, batch INTEGER, party TEXT NOT NULL DEFAULT '',
	corrects TEXT NOT NULL DEFAULT '', tries INTEGER NOT NULL DEFAULT 0, reasons TEXT NOT NULL DEFAULT 'null',
	number TEXT NOT NULL DEFAULT '', item TEXT NOT NULL DEFAULT '', held_in TEXT NOT NULL DEFAULT '', safe INTEGER NOT NULL DEFAULT 0,
	revision INTEGER NOT NULL DEFAULT 0, delivered INTEGER NOT NULL DEFAULT 0, failures INTEGER NOT NULL DEFAULT 0,
	next_call_millis INTEGER NOT NULL DEFAULT 0, proof TEXT NOT NULL DEFAULT '',
	UNIQUE (id, version)
) STRICT;
CREATE INDEX IF NOT EXISTS cases_by_state ON cases (state);
CREATE INDEX IF NOT EXISTS cases_by_batch ON cases (batch);
CREATE INDEX IF NOT EXISTS cases_by_record ON cases (held_in);
CREATE INDEX IF NOT EXISTS cases_with_files ON cases (serial) WHERE has_files;
CREATE INDEX IF NOT EXISTS cases_undelivered ON cases (next_call_millis) WHERE delivered < revision;
CREATE TABLE IF NOT EXISTS batches (
	serial INTEGER PRIMARY KEY AUTOINCREMENT, made_millis INTEGER NOT NULL, amends TEXT NOT NULL, submission TEXT NOT NULL DEFAULT ''
) STRICT;`

const hasLaterVersion = "EXISTS (SELECT 1 FROM cases later WHERE later.id = cases.id AND later.version > cases.version)"

// Open returns the store in dir, and finishes what a crash has interrupted. Only one process may have it open.
func Open(dir string) (*Store, error) {
	for _, name := range []string{incomingName, filesName, sendingName} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			return nil, err
		}
	}
	s, err := open(dir, "_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)&_pragma=secure_delete(ON)")
	if err != nil {
		return nil, err
	}

	if _, err = s.db.Exec(schema); err == nil {
		err = errors.Join(durable.SyncDir(dir), durable.SyncDir(filepath.Dir(dir)), s.tidyIncoming(), s.RemoveSpareFiles())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cases in %s: %w", dir, err), s.Close())
	}
	return s, nil
}

func open(dir, options string) (*Store, error) {
	path := "/" + strings.TrimPrefix(filepath.ToSlash(filepath.Join(dir, databaseName)), "/") // also before a drive letter
	source := url.URL{Scheme: "file", Path: path, RawQuery: "_pragma=busy_timeout(10000)&" + options}
	connector, err := sqlite.NewConnector(source.String())
	if err != nil {
		return nil, err
	}

	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(1)
	return &Store{dir: dir, db: db}, nil
}

// Close ends the use of the store.
func (s *Store) Close() error { return s.db.Close() }

// tidyIncoming deletes the cases that were never answered, and moves the others.
func (s *Store) tidyIncoming() error {
	entries, failed := os.ReadDir(filepath.Join(s.dir, incomingName))
	for _, e := range entries {
		_, err := s.one("dir = ? AND has_files", e.Name())
		switch path := filepath.Join(s.dir, incomingName, e.Name()); {
		case errors.Is(err, sql.ErrNoRows):
			err = durable.RemoveAll(path)
		case err == nil:
			err = durable.Rename(path, filepath.Join(s.dir, filesName, e.Name()))
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// filesOf returns the directory of a case. It is still in incoming if another program has kept it from being moved.
func (s *Store) filesOf(c *Case) string {
	moved := filepath.Join(s.dir, filesName, c.dir)
	if _, err := os.Lstat(moved); errors.Is(err, fs.ErrNotExist) {
		return filepath.Join(s.dir, incomingName, c.dir)
	}
	return moved
}

// change runs one durable transaction. s.mu is held.
func (s *Store) change(do func(*sql.Tx) error) error {
	tx, err := s.db.Begin()
	if err != nil {
		return err
	}
	if err := do(tx); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

// update runs a statement once for each case, all or none. It has the arguments that args gives, and then the case's serial.
func (s *Store) update(statement string, all []*Case, args func(*Case) []any) error {
	if len(all) == 0 {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(tx *sql.Tx) error {
		for _, c := range all {
			if _, err := tx.Exec(statement+" WHERE serial = ?", append(args(c), c.Serial)...); err != nil {
				return err
			}
		}
		return nil
	})
}

// add makes an arrived case count, and returns it with its version. If the newest version is the same, it returns that one instead.
func (s *Store) add(c *Case) (*Case, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	newest, err := s.find(c.ID, 0)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		c.Version = 1
	case err != nil:
		return nil, err
	case newest.Content == c.Content && reflect.DeepEqual(newest.Terms, c.Terms):
		return newest, nil
	default:
		c.Version = newest.Version + 1
		if newest.State == Returned {
			c.corrects = newest.corrects
		}
	}

	c.State, c.ReceivedAt = Stored, time.UnixMilli(time.Now().UnixMilli()).UTC()
	err = s.change(func(tx *sql.Tx) error {
		_, err := tx.Exec(`INSERT INTO cases (id, version, received_millis, terms, folder, content, size_bytes, dir, state, corrects)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			c.ID, c.Version, c.ReceivedAt.UnixMilli(), jsonOf(c.Terms), c.Folder, c.Content, c.SizeBytes, c.dir, c.State, c.corrects)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errMayCount, err)
	}

	_ = durable.Rename(s.filesOf(c), filepath.Join(s.dir, filesName, c.dir)) // it is found in either place
	return c, nil
}

// errMayCount is returned when a failed commit may have reached the disk. The files then stay until the next start has looked.
var errMayCount = errors.New("store the case")

func jsonOf[T Terms | []string](v T) string {
	text, _ := json.Marshal(v) // texts cannot fail
	return string(text)
}

// find returns a version of a case, or with 0 its newest. The error matches [sql.ErrNoRows] if there is none.
func (s *Store) find(id string, version int) (*Case, error) {
	return s.one("id = ?1 AND ?2 IN (0, version) ORDER BY version DESC LIMIT 1", id, version)
}

func (s *Store) one(condition string, args ...any) (*Case, error) {
	all, err := s.list(condition, args...)
	if err == nil && len(all) == 0 {
		err = sql.ErrNoRows
	}
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

func (s *Store) list(condition string, args ...any) (all []*Case, _ error) {
	rows, err := s.db.Query(`SELECT serial, id, version, received_millis, terms, folder, content, size_bytes, dir, state, party, corrects,
		tries, reasons, number, item, held_in, safe, revision, proof FROM cases WHERE `+condition, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	for rows.Next() {
		var c Case
		var receivedMillis int64
		var terms, reasons []byte
		err := rows.Scan(&c.Serial, &c.ID, &c.Version, &receivedMillis, &terms, &c.Folder, &c.Content, &c.SizeBytes, &c.dir, &c.State,
			&c.party, &c.corrects, &c.tries, &reasons, &c.Number, &c.Item, &c.HeldIn, &c.Safe, &c.revision, &c.Proof)
		if err := errors.Join(err, json.Unmarshal(terms, &c.Terms), json.Unmarshal(reasons, &c.Reasons)); err != nil {
			return nil, err
		}
		c.ReceivedAt = time.UnixMilli(receivedMillis).UTC()
		all = append(all, &c)
	}
	return all, rows.Err()
}

// RemoveSpareFiles deletes the files of the cases that are safe, refused or ended. Those of a returned one stay until its next version has come.
func (s *Store) RemoveSpareFiles() error {
	spare, failed := s.list("has_files AND (safe OR state IN (?, ?) OR state = ? AND "+hasLaterVersion+")", Refused, Ended, Returned)

	var removed []*Case
	for _, c := range spare {
		if err := durable.RemoveAll(s.filesOf(c)); err != nil {
			failed = errors.Join(failed, err)
		} else {
			removed = append(removed, c)
		}
	}
	return errors.Join(failed, s.update("UPDATE cases SET has_files = 0", removed, func(*Case) []any { return nil }))
}
