package importer

import (
	"context"
	"database/sql"
	"encoding/hex"
	"slices"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Release 0.4 guessed at terms and pages. Its plans are not run, and its records count as unverified until a plan agrees with them.

var errOldPlan = message.New("imports.old_plan").Wrap(rpc.ErrState)

func isOldDigest(plan string) bool {
	sum, _ := hex.DecodeString(plan) // anything else is no digest of 0.4
	return importplan.IsOfRelease04(sum)
}

func isOldRecord(rec *registrypb.Record) bool {
	return importplan.IsOfRelease04(rec.GetImport().GetPlan())
}

func (p progress) hasOldPlan() bool {
	return p.planned() && (isOldDigest(p.plan.Digest()) || p.plan.WaitsUnchecked())
}

// needsPlan reports an import that an earlier release has left unfinished.
func (p progress) needsPlan() bool {
	return p.hasOldPlan() && (p.Outcome.EndedAt.IsZero() || waiting(p.plan.Summary()) > 0)
}

// IsUnverified reports whether release 0.4 has imported a record, and no later plan is known to agree with all its items.
func (s *Service) IsUnverified(ctx context.Context, rec *registrypb.Record) bool {
	if !isOldRecord(rec) {
		return false
	}

	verified := false
	if err := s.index.catchUpFor(ctx); err != nil {
		return true
	}
	err := s.index.use(func() error {
		return s.index.conn.Writer.QueryRow("SELECT EXISTS (SELECT 1 FROM verified WHERE seq = ?)", rec.GetSeq()).Scan(&verified)
	})
	return err != nil || !verified
}

// noteVerified stores which records of release 0.4 a new plan agrees with.
func (s *Service) noteVerified(t *task, plan *importplan.Plan) error {
	agreeing, err := plan.RegisteredItems()
	if err != nil {
		return err
	}
	records, err := s.index.recordsOf(t.id)
	if err != nil {
		return err
	}
	for number := range agreeing { // the source may have been named otherwise
		rec, err := s.c.Ledger.State().RecordByNumber(number)
		if err != nil {
			return err
		}
		records = append(records, rec)
	}
	if records = slices.DeleteFunc(records, func(rec *registrypb.Record) bool { return !isOldRecord(rec) }); len(records) == 0 {
		return nil
	}

	toPurge, err := recordsToPurge(plan)
	if err != nil {
		return err
	}
	return s.index.commit(func(tx *sql.Tx) error {
		for _, rec := range records {
			kept := len(exclusion.SealedTags(s.index.hiddenOf(rec))) - len(registry.DestroyedItems(rec))
			statement := "DELETE FROM verified WHERE seq = ?"
			if kept > 0 && agreeing[rec.GetNumber()] == kept && toPurge[rec.GetNumber()] == nil {
				statement = "INSERT OR IGNORE INTO verified VALUES (?)"
			}
			if _, err := tx.Exec(statement, rec.GetSeq()); err != nil {
				return err
			}
		}
		return nil
	})
}

// toPurge returns the records in which the last plan has found classified pages, until they are blocked. Their purge has its own task then.
func (s *Service) toPurge(p progress) []string {
	return slices.DeleteFunc(slices.Clone(p.Outcome.Classified), func(number string) bool {
		rec, err := s.c.Ledger.State().RecordByNumber(number)
		return err != nil || storage.NotDestroyed(rec) != nil
	})
}
