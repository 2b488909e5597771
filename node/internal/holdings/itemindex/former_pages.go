package itemindex

import (
	"database/sql"
	"errors"
	"fmt"

	"dengbei/node/internal/render"
	"dengbei/registry/catalogue"
)

// Release 0.4 kept the pages that OCR had read in the table scan, and nowhere else. They are copied out before that table or its index is
// deleted.

// PageStore keeps what OCR has read, by a record's number and a file's digest.
type PageStore interface {
	Copy(number, file string, pages []render.Scan, wanted func() bool) error
	Sync() error
}

func hasFormerPages(db interface {
	QueryRow(query string, args ...any) *sql.Row
}) (has bool, err error) {
	err = db.QueryRow("SELECT EXISTS (SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = 'scan')").Scan(&has)
	return has, err
}

// moveFormerPages is for an index that stays in use. After a crash it is repeated.
func (x *Index) moveFormerPages(conn *catalogue.CheckedConn) error {
	if has, err := hasFormerPages(conn.Writer); err != nil || !has {
		return err
	}
	return conn.Commit(func(tx *sql.Tx) error {
		if err := x.copyFormerPages(tx); err != nil {
			return err
		}
		_, err := tx.Exec("INSERT OR IGNORE INTO read_file SELECT id, sha256 FROM scan; DROP TABLE scan; " + queueAllRead)
		return err
	})
}

// copyFormerPages makes durable whatever it has copied, also before it meets damage.
func (x *Index) copyFormerPages(tx *sql.Tx) (err error) {
	if has, err := hasFormerPages(tx); err != nil || !has {
		return err
	}
	if x.opts.Pages == nil {
		return errors.New("the index has recognised text, and there is no store for it")
	}
	rows, err := tx.Query("SELECT number, sha256, json FROM scan s CROSS JOIN record r ON r.seq = ? - (s.id >> ?) ORDER BY s.id, sha256, place",
		maxSeq, ordinalBits)
	if err != nil {
		return err
	}
	defer rows.Close()

	type fileOf struct{ number, file string }
	var current fileOf
	var pages []render.Scan
	flush := func() error {
		if len(pages) == 0 {
			return nil
		}
		defer func() { pages = nil }()
		return x.opts.Pages.Copy(current.number, current.file, pages, func() bool { return true })
	}

	for err == nil && rows.Next() {
		var next fileOf
		var page render.Scan
		if rows.Scan(&next.number, &next.file, inJSON[render.Scan]{&page}) != nil {
			continue // OCR reads that page again
		}
		if next != current {
			err, current = flush(), next
		}
		pages = append(pages, page)
	}
	if err := errors.Join(err, flush(), x.opts.Pages.Sync(), rows.Err()); err != nil {
		return fmt.Errorf("copy the recognised text out of the item index: %w", err)
	}
	return nil
}
