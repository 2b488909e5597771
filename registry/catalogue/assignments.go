package catalogue

import (
	"cmp"
	"context"
	"database/sql"

	"dengbei/registry/registrypb"
)

// assignmentSource is a [Source] that has [registry.Reader.Assigned].
type assignmentSource interface {
	Assigned(after uint64, limit int) ([]*registrypb.Record, uint64, error)
	Sync() error
}

// Assigned returns the place up to which the catalogue has followed the assignments of records to successors.
func (c *Catalogue) Assigned(ctx context.Context) (uint64, error) {
	return view(ctx, c, func(tx *sql.Tx, _ progress) (place uint64, err error) {
		err = tx.QueryRow("SELECT ifnull(max(value), 0) FROM meta WHERE key = 'assigned'").Scan(&place)
		return place, err
	})
}

func (c *Catalogue) followAssignments(ctx context.Context, src assignmentSource) error {
	for {
		after, err := c.Assigned(ctx)
		if err != nil {
			return err
		}
		records, next, err := src.Assigned(after, batchSize)
		if err != nil || next == after {
			return err
		}
		if next < after { // the registry was set back
			return cmp.Or(c.reset(), errEmptied)
		}
		if err = src.Sync(); err == nil {
			err = c.update(ctx, func(tx *sql.Tx) error {
				_, err := tx.Exec("INSERT OR REPLACE INTO meta VALUES ('assigned', ?)", int64(next))
				for i := 0; i < len(records) && err == nil; i++ {
					err = assign(tx, records[i])
				}
				return err
			})
		}
		if err != nil {
			return err
		}
		c.announce()
	}
}

// assign puts a record's keeper in the place of its registrant, and notes each unit that an assignment names.
func assign(tx *sql.Tx, r *registrypb.Record) error {
	for _, a := range r.GetAssignments() {
		seq := int64(r.GetSeq())
		if _, err := tx.Exec("UPDATE record SET registrant = ? WHERE seq = ?", a.GetTo(), seq); err != nil {
			return err
		}
		if _, err := tx.Exec("INSERT OR IGNORE INTO grouped VALUES (?, ?), (?, ?)", groupAssignedFrom+a.GetUnit(), seq, groupAssignedTo+a.GetTo(), seq); err != nil {
			return err
		}
	}
	return nil
}

// inAssignment reports whether records were assigned from or to a unit.
func inAssignment(tx *sql.Tx, unit string) (yes bool, err error) {
	if unit != "" {
		err = tx.QueryRow("SELECT EXISTS (SELECT 1 FROM grouped WHERE name IN (?, ?))", groupAssignedFrom+unit, groupAssignedTo+unit).Scan(&yes)
	}
	return yes, err
}
