package catalogue

import (
	"context"
	"database/sql"
	"fmt"
)

// Format is a format that files of records have.
type Format struct {
	ID      string // PUID, or another name that stays
	Name    string
	Records uint64 // that have a file of it
}

// putFormats enters what formats the files of a record have.
func putFormats(ctx context.Context, tx *sql.Tx, l FileList) error {
	for _, f := range l.Formats {
		if _, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO format VALUES (?, ?)", f.ID, f.Name); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, "INSERT OR IGNORE INTO grouped VALUES (?, ?)", groupFormat+f.ID, int64(l.Seq)); err != nil {
			return err
		}
	}
	return nil
}

// Converted returns how many of the records that have a file of a format were converted to others.
func (c *Catalogue) Converted(ctx context.Context, id string) (uint64, error) {
	n, err := whole(ctx, c, func(tx *sql.Tx, _ progress) (n int64, err error) {
		err = tx.QueryRowContext(ctx, `SELECT count(*) FROM grouped JOIN record USING (seq)
			WHERE name = ? AND EXISTS (SELECT 1 FROM grouped AS other WHERE other.name = ? || record.number)`, groupFormat+id, groupConverts).Scan(&n)
		return n, err
	})
	if err != nil {
		return 0, fmt.Errorf("converted records with files of format %s: %w", id, err)
	}
	return uint64(n), nil
}

// Formats returns the formats of all files that were entered with [Catalogue.PutFiles], by ID, and how many records are to be entered yet.
func (c *Catalogue) Formats(ctx context.Context) (all []Format, unread uint64, err error) {
	all, err = whole(ctx, c, func(tx *sql.Tx, _ progress) ([]Format, error) {
		if err := tx.QueryRowContext(ctx, "SELECT count(*) FROM unlisted").Scan(&unread); err != nil {
			return nil, err
		}
		return collect(ctx, tx, func(rows *sql.Rows, f *Format) error { return rows.Scan(&f.ID, &f.Name, &f.Records) },
			"SELECT id, name, (SELECT count(*) FROM grouped WHERE grouped.name = ? || id) FROM format ORDER BY id", groupFormat)
	})
	if err != nil {
		return nil, 0, fmt.Errorf("formats of files: %w", err)
	}
	return all, unread, nil
}
