package catalogue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"dengbei/registry/registrypb"
)

// Terms are what deadlines of a record are computed from. Zero fields are not known.
type Terms struct {
	Formed    int // year in which it was formed
	Retention int // years; negative = for ever
	Digitised bool
}

// Formed is how many records in force a registrant has with the same terms.
type Formed struct {
	Registrant string
	Terms
	Records uint64
}

// formedKey is a row of the table that [Catalogue.Formed] reads.
type formedKey struct {
	authority, registrant string
	Terms
}

func formedOf(r *registrypb.Record, t Terms) formedKey {
	return formedKey{r.GetAuthority(), r.GetRegistrant(), t}
}

// writeFormed adds what a batch of records changes. Terms that could not be unsealed when a record came, and can when it ends, were never
// counted.
func writeFormed(ctx context.Context, tx *sql.Tx, changes map[formedKey]int64) error {
	for k, n := range changes {
		if n == 0 || k.Formed == 0 {
			continue
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO formed VALUES (?, ?, ?, ?, ?, max(?, 0)) ON CONFLICT DO UPDATE SET records = max(records + ?, 0)`,
			k.authority, k.registrant, k.Formed, k.Retention, k.Digitised, n, n)
		if err != nil {
			return err
		}
	}
	return nil
}

// RecountFormed counts the terms of some authorities' records again, if the number of their purged records has changed. The terms of
// such a record are erased before it ends, so they cannot be subtracted.
func (c *Catalogue) RecountFormed(ctx context.Context, authorities []string, purged int, read func(seq uint64) (*registrypb.Record, error)) error {
	err := c.update(ctx, func(tx *sql.Tx) error {
		var noted int
		if err := tx.QueryRow("SELECT ifnull(max(value), 0) FROM meta WHERE key = 'purged'").Scan(&noted); err != nil || noted == purged {
			return err
		}

		for _, code := range authorities {
			if err := c.recount(ctx, tx, code, read); err != nil {
				return err
			}
		}
		_, err := tx.Exec("INSERT OR REPLACE INTO meta VALUES ('purged', ?)", purged)
		return err
	})
	if err != nil {
		return fmt.Errorf("count the terms of records again: %w", err)
	}
	return nil
}

func (c *Catalogue) recount(ctx context.Context, tx *sql.Tx, authority string, read func(seq uint64) (*registrypb.Record, error)) error {
	seqs, err := collect(ctx, tx, scanSeq, "SELECT seq FROM record WHERE authority = ? AND ended = 0", authority)
	if err != nil || c.opts.Unseal == nil {
		return err
	}

	counts := map[formedKey]int64{}
	for _, seq := range seqs {
		r, err := read(seq)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if d, ok := c.opts.Unseal(r); ok && !isReport(r) {
			counts[formedOf(r, d.Terms)]++
		}
	}

	if _, err := tx.Exec("DELETE FROM formed WHERE authority = ?", authority); err != nil {
		return err
	}
	return writeFormed(ctx, tx, counts)
}

// Formed returns what some authorities' records in force can be due for, by registrant and year. It is kept as records arrive, like the
// statistics: asking costs what the answer is long, and nothing that grows with the records.
func (c *Catalogue) Formed(ctx context.Context, authorities []string) (all []Formed, err error) {
	if len(authorities) == 0 {
		return nil, nil
	}
	all, err = whole(ctx, c, func(tx *sql.Tx, _ progress) ([]Formed, error) {
		return collect(ctx, tx, func(rows *sql.Rows, f *Formed) error {
			return rows.Scan(&f.Registrant, &f.Terms.Formed, &f.Retention, &f.Digitised, &f.Records)
		}, `SELECT registrant, year, retention, digitised, records FROM formed
			WHERE records > 0 AND authority IN (?`+strings.Repeat(", ?", len(authorities)-1)+") ORDER BY registrant, year, retention, digitised", anys(authorities)...)
	})
	if err != nil {
		return nil, fmt.Errorf("years in which records were formed: %w", err)
	}
	return all, nil
}
