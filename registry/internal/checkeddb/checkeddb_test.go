package checkeddb

import (
	"bytes"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

var errEmptied = errors.New("emptied")

// owner has a database with one value, and notes what it is told.
type owner struct {
	*testing.T
	path     string
	outdated bool
	damage   []error
}

func newOwner(t *testing.T) *owner {
	o := &owner{T: t, path: filepath.Join(t.TempDir(), "own", "test.db")}
	db := o.open()
	o.must(db.Update(t.Context(), func(tx *sql.Tx) error {
		_, err := tx.Exec("UPDATE kept SET value = 'costly'")
		return err
	}))
	o.must(db.Close())
	return o
}

func (o *owner) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o *owner) open() *DB {
	db := New(Options{
		Path: o.path, OwnDir: true, ErrEmptied: errEmptied,
		SelectCommits: "SELECT commits FROM progress", UpdateCommits: "UPDATE progress SET commits = ?",
		Create: func(tx *sql.Tx) error {
			_, err := tx.Exec("CREATE TABLE progress AS SELECT 0 commits; CREATE TABLE kept AS SELECT '' value")
			return err
		},
		Resume: func(*Conn) error {
			if o.outdated {
				return ErrOutdated
			}
			return nil
		},
		Damaged: func(err error) { o.damage = append(o.damage, err) },
	})
	_ = db.Open() // each use tries again
	o.Cleanup(func() { o.must(db.Close()) })
	return db
}

func (o *owner) value(db *DB) (value string, err error) {
	err = db.View(o.Context(), func(tx *sql.Tx) error { return tx.QueryRow("SELECT value FROM kept").Scan(&value) })
	return value, err
}

func (o *owner) wantEmptied(db *DB, damages int) {
	o.Helper()
	value, err := o.value(db)
	if err != nil || value != "" || len(o.damage) != damages {
		o.Errorf("value %q, %v, damage %v; want it empty, and %d damages", value, err, o.damage, damages)
	}
}

func TestAnOutdatedDatabaseIsEmptied(t *testing.T) {
	o := newOwner(t)
	o.outdated = true
	o.wantEmptied(o.open(), 0)
}

func TestAnOperationFindsTheDatabaseOutdated(t *testing.T) {
	o := newOwner(t)
	db := o.open()
	if err := db.Use(func(*Conn) error { return ErrOutdated }); !errors.Is(err, errEmptied) {
		t.Errorf("Use = %v; want %v", err, errEmptied)
	}
	o.wantEmptied(db, 0)
}

func TestDamageIsReported(t *testing.T) {
	for name, tt := range map[string]struct {
		spoil    func([]byte)
		outdated bool
	}{
		"a value":                        {func(b []byte) { b[bytes.Index(b, []byte("costly"))] ^= 1 }, false},
		"the count of reserved bytes":    {func(b []byte) { b[20] = 0 }, false},
		"that count, in an outdated one": {func(b []byte) { b[20] = 0 }, true},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			b, err := os.ReadFile(o.path)
			o.must(err)
			tt.spoil(b)
			o.must(os.WriteFile(o.path, b, 0o600))

			o.outdated = tt.outdated
			o.wantEmptied(o.open(), 1)
		})
	}
}
