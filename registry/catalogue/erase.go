package catalogue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"dengbei/registry/internal/checkeddb"
	"dengbei/registry/internal/pagesum"
)

// Erase takes the titles, cases and batches of the records at some positions out of the catalogue, and rewrites its files so that
// nothing of them stays. It also deletes a catalogue that was set aside as damaged. Questions are answered meanwhile, and new records wait.
func (c *Catalogue) Erase(ctx context.Context, seqs ...uint64) error {
	err := c.update(ctx, func(tx *sql.Tx) error { return blank(tx, seqs) })
	if err == nil {
		err = c.db.Use(vacuum)
	}
	for _, suffix := range pagesum.Suffixes() {
		if failed := os.Remove(c.path + checkeddb.AsideSuffix + suffix); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	if err != nil {
		return fmt.Errorf("erase %d records from the catalogue: %w", len(seqs), err)
	}
	return nil
}

func blank(tx *sql.Tx, seqs []uint64) error {
	titles := int64(0)
	for _, seq := range seqs {
		changed, err := tx.Exec("UPDATE record SET title = '' WHERE seq = ? AND title != ''", int64(seq))
		if err != nil {
			return err
		}
		n, _ := changed.RowsAffected() // the driver always knows
		titles += n
		_, err = tx.Exec("DELETE FROM grouped WHERE seq = ? AND (name GLOB ? OR name GLOB ?)", int64(seq), groupCase+"*", groupBatch+"*")
		if err != nil {
			return err
		}
	}
	if titles == 0 {
		return nil
	}
	return errors.Join(reindex(tx, "words", "title != ''"), reindex(tx, "ended_words", "ended > 0"))
}

// reindex fills a full-text table anew from the records that meet a condition. Deleting single rows would leave their words in it.
func reindex(tx *sql.Tx, table, condition string) error {
	if _, err := tx.Exec(fmt.Sprintf("INSERT INTO %s (%[1]s) VALUES ('delete-all')", table)); err != nil {
		return err
	}
	insert, err := tx.Prepare("INSERT INTO " + table + " (rowid, segments) VALUES (?, ?)")
	if err != nil {
		return err
	}
	defer insert.Close()
	rows, err := tx.Query("SELECT seq, title, registrant, authority FROM record WHERE " + condition + " ORDER BY seq DESC")
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var seq int64
		var title, registrant, authority string
		if err := rows.Scan(&seq, &title, &registrant, &authority); err != nil {
			return err
		}
		if _, err := insert.Exec(wordsRow(seq), indexed(title, registrant, authority)); err != nil {
			return err
		}
	}
	return rows.Err()
}

// vacuum writes every page anew, and empties the WAL.
func vacuum(conn *checkeddb.Conn) error {
	if _, err := conn.Writer.Exec("VACUUM"); err != nil {
		return err
	}
	return conn.TruncateWAL()
}
