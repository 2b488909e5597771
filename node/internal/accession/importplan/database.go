package importplan

import (
	"database/sql"
	"errors"
	"net/url"
	"os"
	"strings"

	"modernc.org/sqlite"

	checked "dengbei/registry/catalogue" // here a catalogue is a table of items
)

// database is the one connection to a plan. Its pages are checked like those of the indexes. But it has a rollback journal, which leaves
// nothing of what a commit has erased, and an empty plan cannot stand in for a damaged one: see [Plan.Damage].
type database struct {
	*sql.DB
	file *checked.CheckedFile // nil for a plan of release 0.4, which has no checksums
}

// createDatabase replaces path with an empty database, which only this user can read.
func createDatabase(path string, pragmas ...string) (*database, error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return nil, err
	}
	file, err := checked.CreateChecked(path)
	if err != nil {
		return nil, err
	}
	file.Close()
	return openDatabase(path, pragmas...)
}

func openDatabase(path string, pragmas ...string) (*database, error) {
	pragmas = append(pragmas, "secure_delete(1)")
	db := &database{}

	var err error
	if db.file, err = checked.OpenChecked(path); errors.Is(err, checked.ErrUnchecked) {
		db.DB, err = connectUnchecked(path, pragmas)
	} else if err == nil {
		if db.DB, err = db.file.Connect(pragmas...); err != nil {
			db.file.Close()
		}
	}
	if err != nil {
		return nil, err
	}

	db.SetMaxOpenConns(1)
	return db, nil
}

func connectUnchecked(path string, pragmas []string) (*sql.DB, error) {
	u := url.URL{Scheme: "file", Opaque: url.PathEscape(path), RawQuery: "mode=rw&_pragma=" + strings.Join(pragmas, "&_pragma=")}
	connector, err := sqlite.NewConnector(u.String())
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// Close closes the connection and the file.
func (db *database) Close() error {
	err := db.DB.Close()
	if db.file != nil {
		db.file.Close()
	}
	return err
}

// Query is [sql.DB.Query], and notes damage.
func (db *database) Query(query string, args ...any) (*sql.Rows, error) {
	rows, err := db.DB.Query(query, args...)
	return rows, db.explain(err)
}

// explain returns the damage that has caused err, or else err.
func (db *database) explain(err error) error {
	if err == nil || db.file == nil {
		return err
	}
	db.file.Note(err)
	if damage := db.file.Damage(); damage != nil {
		return damage
	}
	return err
}

// Damage returns the first damage that an operation has met, or nil. A damaged plan has to be built again.
func (p *Plan) Damage() error {
	if p.db.file == nil {
		return nil
	}
	return p.db.file.Damage()
}
