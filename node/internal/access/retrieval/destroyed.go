package retrieval

import (
	"fmt"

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
