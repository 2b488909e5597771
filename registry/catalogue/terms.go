package catalogue

import (
	"context"
	"database/sql"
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
