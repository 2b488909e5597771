package retrieval

import (
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// checkNotDestroyed refuses a destroyed item. It also refuses the earlier versions of one, whose files stay until an appraisal names
// them. It comes before the refusals that advise a new request.
func (s *Service) checkNotDestroyed(v registry.Version) error {
	lineage := s.ledger.State().Lineage()
	at := registry.ItemDestroyedAt(v.Record, v.Ordinal)
	if newest := lineage.Newest(v); at == 0 && newest.Record != v.Record {
		at = disposedAt(newest)
	}

	if at != 0 {
		return fmt.Errorf("item %s, on %s: %w", idOf(v), registry.FormatTime(at), registry.ErrItemDestroyed)
	}
	return lineage.Err()
}

// disposedAt returns when an appraisal has destroyed a version, alone or with its record, in milliseconds; 0 if none has.
func disposedAt(v registry.Version) int64 {
	for _, change := range recordinfo.ItemStanding(v.Record, v.Ordinal) {
		if change.Reason == recordinfo.Disposed {
			return change.AtMillis
		}
	}
	return 0
}

// mayHaveDestroyedVersions reports, without reading its list, whether a later version of one of a record's items may be destroyed.
func (s *Service) mayHaveDestroyedVersions(rec *registrypb.Record) bool {
	lineage := s.ledger.State().Lineage()
	found := slices.ContainsFunc(lineage.Related(rec), func(other *registrypb.Record) bool {
		hasLostItems := disposedAt(registry.Version{Record: other}) != 0 || len(registry.DestroyedItems(other)) > 0
		return other.GetSeq() > rec.GetSeq() && hasLostItems
	})
	return found || lineage.Err() != nil
}
