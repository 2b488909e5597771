package catalogue

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// Retention terms that only a record's files tell are read once and noted here, so that a start reads none again.

// DerivedTerms are the terms of a record that was registered without them, as its files give them.
type DerivedTerms struct {
	Seq uint64
	Terms
	Uncounted bool // [Catalogue.Formed] counts it wrongly: it has a deadline either by these terms or by the registered ones
}

// ItemTerms says when the first items of a record are due, in milliseconds since 1970-01-01 UTC.
type ItemTerms struct {
	Seq   uint64
	First int64 // of any item
	Alone int64 // of one that can be destroyed before the rest of the record
	Basis TermsBasis
}

// TermsBasis is what [ItemTerms] depend on beside the record's files.
type TermsBasis struct {
	Verdicts        int // on its items
	KeepUntilMillis int64
	LookBackYears   int
}

// UnreadTerms returns the positions of at most limit records whose terms are to be read now. See [Details.UnreadTerms].
func (c *Catalogue) UnreadTerms(ctx context.Context, now time.Time, limit int) ([]uint64, error) {
	seqs, err := view(ctx, c, func(tx *sql.Tx, _ progress) ([]uint64, error) {
		return collect(ctx, tx, scanSeq, "SELECT seq FROM unread_terms WHERE due <= ? ORDER BY due, seq LIMIT ?", now.UnixMilli(), limit)
	})
	if err != nil {
		return nil, fmt.Errorf("records with unread terms: %w", err)
	}
	return seqs, nil
}

func scanSeq(rows *sql.Rows, seq *uint64) error { return rows.Scan(seq) }

// ScheduleTerms has [Catalogue.UnreadTerms] return records from an instant on, and not before.
func (c *Catalogue) ScheduleTerms(ctx context.Context, at time.Time, seqs ...uint64) error {
	err := c.update(ctx, func(tx *sql.Tx) error {
		for _, seq := range seqs {
			if _, err := tx.Exec("INSERT OR REPLACE INTO unread_terms VALUES (?, ?)", int64(seq), at.UnixMilli()); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("schedule reading the terms of %d records: %w", len(seqs), err)
	}
	return nil
}

// TermsWereRead takes a record off [Catalogue.UnreadTerms], unless it was scheduled again for after an instant.
func (c *Catalogue) TermsWereRead(ctx context.Context, seq uint64, at time.Time) error {
	if err := c.exec(ctx, "DELETE FROM unread_terms WHERE seq = ? AND due <= ?", int64(seq), at.UnixMilli()); err != nil {
		return fmt.Errorf("note that the terms of record %d were read: %w", seq, err)
	}
	return nil
}

// ShortenLookBack schedules the records whose [ItemTerms] were computed with a longer look-back period: they may be due earlier now.
func (c *Catalogue) ShortenLookBack(ctx context.Context, years int) error {
	if err := c.exec(ctx, "INSERT OR IGNORE INTO unread_terms SELECT seq, 0 FROM item_terms WHERE look_back > ?", years); err != nil {
		return fmt.Errorf("schedule reading terms for a look-back period of %d years: %w", years, err)
	}
	return nil
}

// RereadTerms schedules all records of some authorities, once for each version of the rules by which terms are read.
func (c *Catalogue) RereadTerms(ctx context.Context, rules int, authorities []string) error {
	err := c.update(ctx, func(tx *sql.Tx) error {
		var noted int
		if err := tx.QueryRow("SELECT ifnull(max(value), 0) FROM meta WHERE key = 'term_rules'").Scan(&noted); err != nil || noted >= rules {
			return err
		}

		for _, code := range authorities {
			if _, err := tx.Exec("INSERT OR IGNORE INTO unread_terms SELECT seq, 0 FROM record WHERE authority = ?", code); err != nil {
				return err
			}
		}
		_, err := tx.Exec("INSERT OR REPLACE INTO meta VALUES ('term_rules', ?)", rules)
		return err
	})
	if err != nil {
		return fmt.Errorf("schedule reading all terms again: %w", err)
	}
	return nil
}

// PutDerivedTerms notes the terms of a record.
func (c *Catalogue) PutDerivedTerms(ctx context.Context, t DerivedTerms) error {
	if err := c.exec(ctx, "INSERT OR REPLACE INTO derived_terms VALUES (?, ?, ?, ?, ?)", int64(t.Seq), t.Formed, t.Retention, t.Digitised, t.Uncounted); err != nil {
		return fmt.Errorf("note the terms of record %d: %w", t.Seq, err)
	}
	return nil
}

// DerivedTermsOf returns the noted terms of a record; ok is false if there are none.
func (c *Catalogue) DerivedTermsOf(ctx context.Context, seq uint64) (t DerivedTerms, ok bool, err error) {
	return only(c.derivedTerms(ctx, "seq = ?", int64(seq)))
}

// UncountedTerms returns the noted terms that [Catalogue.Formed] does not count.
func (c *Catalogue) UncountedTerms(ctx context.Context) ([]DerivedTerms, error) {
	return c.derivedTerms(ctx, "uncounted > ?", 0)
}

func (c *Catalogue) derivedTerms(ctx context.Context, condition string, value int64) ([]DerivedTerms, error) {
	all, err := view(ctx, c, func(tx *sql.Tx, _ progress) ([]DerivedTerms, error) {
		return collect(ctx, tx, func(rows *sql.Rows, t *DerivedTerms) error {
			return rows.Scan(&t.Seq, &t.Formed, &t.Retention, &t.Digitised, &t.Uncounted)
		}, "SELECT * FROM derived_terms WHERE "+condition, value)
	})
	if err != nil {
		return nil, fmt.Errorf("terms of records: %w", err)
	}
	return all, nil
}

// PutItemTerms notes when the items of a record are due.
func (c *Catalogue) PutItemTerms(ctx context.Context, t ItemTerms) error {
	err := c.exec(ctx, "INSERT OR REPLACE INTO item_terms VALUES (?, ?, ?, ?, ?, ?)",
		int64(t.Seq), t.First, t.Alone, t.Basis.Verdicts, t.Basis.KeepUntilMillis, t.Basis.LookBackYears)
	if err != nil {
		return fmt.Errorf("note the terms of the items of record %d: %w", t.Seq, err)
	}
	return nil
}

// ItemTermsOf returns what is noted of a record's items; ok is false if nothing is.
func (c *Catalogue) ItemTermsOf(ctx context.Context, seq uint64) (t ItemTerms, ok bool, err error) {
	return only(c.itemTerms(ctx, "seq = ?", int64(seq)))
}

// ItemsDueAlone returns the notes whose Alone is before an instant.
func (c *Catalogue) ItemsDueAlone(ctx context.Context, before time.Time) ([]ItemTerms, error) {
	return c.itemTerms(ctx, "alone < ?", before.UnixMilli())
}

func (c *Catalogue) itemTerms(ctx context.Context, condition string, value int64) ([]ItemTerms, error) {
	all, err := view(ctx, c, func(tx *sql.Tx, _ progress) ([]ItemTerms, error) {
		return collect(ctx, tx, func(rows *sql.Rows, t *ItemTerms) error {
			return rows.Scan(&t.Seq, &t.First, &t.Alone, &t.Basis.Verdicts, &t.Basis.KeepUntilMillis, &t.Basis.LookBackYears)
		}, "SELECT * FROM item_terms WHERE "+condition, value)
	})
	if err != nil {
		return nil, fmt.Errorf("terms of items: %w", err)
	}
	return all, nil
}

// laterEndSchema is no part of the catalogue's version, so that an upgrade does not rebuild it.
const laterEndSchema = "CREATE TABLE IF NOT EXISTS later_end (seq INTEGER PRIMARY KEY, millis INTEGER NOT NULL);"

// PutLaterEnd notes that a record's term ends later than it was registered with, or with 0 that it does not.
func (c *Catalogue) PutLaterEnd(ctx context.Context, seq uint64, millis int64) (err error) {
	if millis == 0 {
		err = c.exec(ctx, "DELETE FROM later_end WHERE seq = ?", int64(seq))
	} else {
		err = c.exec(ctx, "INSERT OR REPLACE INTO later_end VALUES (?, ?)", int64(seq), millis)
	}
	if err != nil {
		return fmt.Errorf("note the end of the term of record %d: %w", seq, err)
	}
	return nil
}

// LaterEnds returns what [Catalogue.PutLaterEnd] has noted, by position.
func (c *Catalogue) LaterEnds(ctx context.Context) (map[uint64]int64, error) {
	rows, err := view(ctx, c, func(tx *sql.Tx, _ progress) ([][2]int64, error) {
		return collect(ctx, tx, func(rows *sql.Rows, r *[2]int64) error { return rows.Scan(&r[0], &r[1]) }, "SELECT seq, millis FROM later_end")
	})
	if err != nil {
		return nil, fmt.Errorf("later ends of terms: %w", err)
	}

	ends := map[uint64]int64{}
	for _, r := range rows {
		ends[uint64(r[0])] = r[1]
	}
	return ends, nil
}

func only[T any](all []T, err error) (one T, ok bool, _ error) {
	if len(all) == 0 {
		return one, false, err
	}
	return all[0], true, err
}
