package catalogue

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"strings"
	"time"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/registrypb"
)

// Tally is how much one authority registered in one year and class.
type Tally struct {
	Authority string // code at registration
	Year      int    // in UTC+8, as in the registration number
	Class     string
	Records   uint64
	Files     uint64 // of records whose details this centre can open, like Bytes
	Bytes     uint64
	Ended     uint64 // of the records, those that are cancelled or superseded now
}

type tallyKey struct {
	authority string
	year      int
	class     string
}

type firstRecord struct {
	authority string
	at        int64
}

// counts are what a batch of records adds to the statistics.
type counts struct {
	tallies map[tallyKey]Tally
	units   map[string]firstRecord // by registrant
	formed  map[formedKey]int64
}

func keyOf(r *registrypb.Record) tallyKey {
	return tallyKey{r.GetAuthority(), time.UnixMilli(r.GetRegisteredAtMillis()).In(beijing.Zone).Year(), r.GetClass()}
}

// end counts a record as ended.
func (c *counts) end(r *registrypb.Record, d Details) {
	if isReport(r) {
		return
	}
	c.formed[formedOf(r, d.Terms)]--
	t := c.tallies[keyOf(r)]
	t.Ended++
	c.tallies[keyOf(r)] = t
}

// isReport reports whether r is an annual report, which is counted by whoever asks for those.
func isReport(r *registrypb.Record) bool { return r.GetContent().GetReportYear() != 0 }

func (c *counts) add(r *registrypb.Record, d Details) {
	if isReport(r) {
		return
	}
	c.formed[formedOf(r, d.Terms)]++
	key := keyOf(r)
	t := c.tallies[key]
	t.Records, t.Files, t.Bytes = t.Records+1, addUp(t.Files, d.Files), addUp(t.Bytes, d.Bytes)
	c.tallies[key] = t
	if _, seen := c.units[r.GetRegistrant()]; !seen {
		c.units[r.GetRegistrant()] = firstRecord{r.GetAuthority(), r.GetRegisteredAtMillis()}
	}
}

// addUp adds, up to what a table holds: sizes are what other centres have sealed, which nobody has checked.
func addUp(sum, more uint64) uint64 { return min(sum+min(more, math.MaxInt64), math.MaxInt64) }

func (c *counts) write(ctx context.Context, tx *sql.Tx) error {
	for k, t := range c.tallies {
		_, err := tx.ExecContext(ctx, `INSERT INTO tally VALUES (?, ?, ?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET records = records + excluded.records, ended = ended + excluded.ended,
				files = files + min(excluded.files, ? - files), bytes = bytes + min(excluded.bytes, ? - bytes)`,
			k.authority, k.year, k.class, int64(t.Records), int64(t.Files), int64(t.Bytes), int64(t.Ended), int64(math.MaxInt64), int64(math.MaxInt64))
		if err != nil {
			return err
		}
	}
	for registrant, first := range c.units {
		if _, err := tx.ExecContext(ctx, "INSERT OR IGNORE INTO unit VALUES (?, ?, ?)", registrant, first.authority, first.at); err != nil {
			return err
		}
	}
	return writeFormed(ctx, tx, c.formed)
}

// Statistics returns what was registered, by authority, year and class, and the watermark that it is true for. It is kept
// as records arrive: asking costs nothing that grows with them.
func (c *Catalogue) Statistics(ctx context.Context) (all []Tally, watermark uint64, err error) {
	all, err = whole(ctx, c, func(tx *sql.Tx, p progress) ([]Tally, error) {
		watermark = uint64(p.watermark)
		return collect(ctx, tx, func(rows *sql.Rows, t *Tally) error {
			return rows.Scan(&t.Authority, &t.Year, &t.Class, &t.Records, &t.Files, &t.Bytes, &t.Ended)
		}, "SELECT authority, year, class, records, files, bytes, ended FROM tally ORDER BY authority, year, class")
	})
	if err != nil {
		return nil, 0, fmt.Errorf("statistics: %w", err)
	}
	return all, watermark, nil
}

// Units returns the registrants of some authorities that had a record registered before an instant, in milliseconds since 1970.
func (c *Catalogue) Units(ctx context.Context, authorities []string, before int64) (map[string]bool, error) {
	if len(authorities) == 0 {
		return nil, nil
	}
	query := "SELECT registrant FROM unit WHERE first_at < ? AND authority IN (?" + strings.Repeat(", ?", len(authorities)-1) + ")"
	ids, err := whole(ctx, c, func(tx *sql.Tx, _ progress) ([]string, error) {
		return collect(ctx, tx, func(rows *sql.Rows, id *string) error { return rows.Scan(id) }, query, append([]any{before}, anys(authorities)...)...)
	})
	if err != nil {
		return nil, fmt.Errorf("list units: %w", err)
	}
	all := map[string]bool{}
	for _, id := range ids {
		all[id] = true
	}
	return all, nil
}

// UnitsWithCancelled returns the registrants that keep a cancelled record.
func (c *Catalogue) UnitsWithCancelled(ctx context.Context) ([]string, error) {
	query := fmt.Sprintf("SELECT DISTINCT registrant FROM record WHERE ended = %d AND ended > 0", Cancelled) // as the partial index has it
	ids, err := whole(ctx, c, func(tx *sql.Tx, _ progress) ([]string, error) {
		return collect(ctx, tx, func(rows *sql.Rows, id *string) error { return rows.Scan(id) }, query)
	})
	if err != nil {
		return nil, fmt.Errorf("list units with cancelled records: %w", err)
	}
	return ids, nil
}
