package retrieval

import (
	"context"
	"fmt"

	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

// checkNotDestroyed refuses a destroyed item in any of its versions. It comes before the refusals that advise a new request.
func (s *Service) checkNotDestroyed(v registry.Version) error {
	lineage := s.ledger.State().Lineage()
	if at := lineage.DestroyedAt(v); at != 0 {
		return fmt.Errorf("item %s, on %s: %w", idOf(v), registry.FormatTime(at), registry.ErrItemDestroyed)
	}
	return lineage.Err()
}

// deductDestroyed takes the destroyed records, and the files of destroyed items, out of the totals of a plan.
func (s *Service) deductDestroyed(ctx context.Context, plan *nodepb.RestorePlan, found *selection, g *grant) error {
	lineage := s.ledger.State().Lineage()
	for _, seq := range found.records {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}
		if storage.NotDestroyed(rec) != nil { // it has no payload
			plan.Records--
			continue
		}
		if len(registry.DestroyedItems(rec))+len(lineage.Remnants(rec)) == 0 {
			continue
		}

		if files, sizeBytes, err := s.count(ctx, []uint64{seq}, g); err == nil { // else the restore says what is wrong
			registered := found.each[seq]
			plan.Files, plan.SizeBytes = plan.GetFiles()-registered.files+files, plan.GetSizeBytes()-registered.sizeBytes+sizeBytes
		}
	}
	return lineage.Err()
}
