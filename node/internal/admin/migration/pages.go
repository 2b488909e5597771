package migration

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/render"
	"dengbei/registry/catalogue"
)

// selectPages lists the pages by file. An item's id has its ordinal in the lower 24 bits, and above them its record's seq, counted down.
const selectPages = `SELECT number, sha256, json FROM scan s CROSS JOIN record r ON r.seq = (1 << 38) - 1 - (s.id >> 24)
	ORDER BY s.id, sha256, place`

// dropPages leaves in the index which files were read, and queues their text for its first backup.
const dropPages = `
CREATE TABLE IF NOT EXISTS read_file (id INTEGER, sha256 TEXT, PRIMARY KEY (id, sha256)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS unsaved (id INTEGER PRIMARY KEY, due INTEGER NOT NULL);
INSERT OR IGNORE INTO read_file SELECT id, sha256 FROM scan;
INSERT OR REPLACE INTO unsaved SELECT id, 0 FROM scanned WHERE waiting = 0 AND id IN (SELECT id FROM read_file);
DROP TABLE scan;
UPDATE progress SET commits = commits + 1;
`

// moveRecognisedPages moves what OCR has read into the store of recognised text. Release 0.4 kept it only in the item index, a cache.
// No purge looks for it there any more, so the index deletes itself if it still has these pages when it is opened.
func moveRecognisedPages(cfg config.Config, dir string) error {
	file, err := catalogue.OpenChecked(filepath.Join(dir, "index.db"))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, catalogue.ErrUnchecked) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", durable.ErrDamaged, err)
	}
	defer file.Close()

	db, err := file.Connect("journal_mode(WAL)", "synchronous(FULL)", "secure_delete(1)", "temp_store(MEMORY)")
	if err != nil {
		return err
	}
	db.SetMaxOpenConns(1)
	err = errors.Join(movePages(file, db, scantext.NewStore(datadir.RecognisedText.Path(cfg))), db.Close())

	file.Note(err)
	if damage := file.Damage(); damage != nil {
		return fmt.Errorf("%w: %w", durable.ErrDamaged, damage)
	}
	if e, ok := errors.AsType[*sqlite.Error](err); ok && e.Code() == sqlite3.SQLITE_FULL {
		return fmt.Errorf("%w: %w", syscall.ENOSPC, err) // by which a starting node knows to wait
	}
	return err
}

func movePages(file *catalogue.CheckedFile, db *sql.DB, store *scantext.Store) error {
	var has bool
	err := db.QueryRow("SELECT EXISTS (SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = 'scan')").Scan(&has)
	if err != nil || !has {
		return err
	}

	// An index that has lost commits may have pages again that a purge had deleted.
	var commits int64
	if err := db.QueryRow("SELECT commits FROM progress").Scan(&commits); err != nil {
		return err
	}
	file.CheckCommits(commits)
	if err := file.Damage(); err != nil {
		return err
	}

	// What was copied before damage was met is kept too, since the index is deleted then.
	if err := errors.Join(copyPages(db, store), store.Sync()); err != nil {
		return err
	}

	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // after a commit there is nothing to roll back
	if _, err := tx.Exec(dropPages); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return err
	}
	file.SetCommits(commits + 1) // before the checkpoint, which closing the database makes
	return nil
}

func copyPages(db *sql.DB, store *scantext.Store) error {
	rows, err := db.Query(selectPages)
	if err != nil {
		return err
	}
	defer rows.Close()

	type fileOf struct{ number, sha256 string }
	var current fileOf
	var pages []render.Scan
	flush := func() error {
		if len(pages) == 0 {
			return nil
		}
		return store.Copy(current.number, current.sha256, pages, func() bool { return true })
	}

	for rows.Next() {
		var next fileOf
		var encoded []byte
		var page render.Scan
		if rows.Scan(&next.number, &next.sha256, &encoded) != nil || json.Unmarshal(encoded, &page) != nil {
			continue // OCR reads that page again
		}

		if next != current {
			if err := flush(); err != nil {
				return err
			}
			current, pages = next, nil
		}
		pages = append(pages, page)
	}
	return errors.Join(flush(), rows.Err())
}
