package cases

import (
	"database/sql"
	"errors"
)

// InRecord returns the registered cases of a record, and their batch if that still exists.
func (s *Store) InRecord(number string) (all []*Case, b Batch, _ error) {
	all, err := s.list("held_in = ? AND state = ?", number, Registered)
	if err != nil || len(all) == 0 {
		return nil, b, err
	}

	err = s.db.QueryRow("SELECT serial, submission FROM batches WHERE serial = (SELECT batch FROM cases WHERE serial = ?)", all[0].Serial).
		Scan(&b.Serial, &b.Submission)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return all, b, err
}

// Follow notes which cases of a cancelled or purged record are no longer in force, and which are safe in another, their HeldIn. Their batch ends.
func (s *Store) Follow(b Batch, ended, safe []*Case, reasons []string) error {
	err := errors.Join(
		s.update("UPDATE cases SET state = ?, reasons = ?, safe = 0, proof = '', content = '', revision = revision + 1", ended,
			func(*Case) []any { return []any{Ended, jsonOf(reasons)} }),
		s.update("UPDATE cases SET revision = revision + (NOT safe), safe = 1, held_in = ?", safe, func(c *Case) []any { return []any{c.HeldIn} }),
	)
	if err != nil {
		return err
	}

	if err := s.settle(b, nil, true, nil); err != nil || len(ended) == 0 {
		return err
	}
	_, err = s.db.Exec("PRAGMA wal_checkpoint(TRUNCATE)") // the log still has the proofs, with the descriptions
	return err
}
