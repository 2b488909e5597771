package records

import (
	"dengbei/node/internal/holdings/suspect"
	"dengbei/registry/registrypb"
)

// Suspects returns what judges the versions of this centre's series.
func (s *Service) Suspects() *suspect.Finder { return s.suspects }

// FindingsOf returns the findings of the series that rec is a version of. There are none for other centres' records, or before a recovery
// has brought the keys back.
func (s *Service) FindingsOf(rec *registrypb.Record) (suspect.Findings, error) {
	if rec.GetSeries() == "" || !s.c.Ledger.State().Keeps(s.c.Node.Centre, rec) {
		return suspect.Findings{}, nil
	}
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering {
		return suspect.Findings{}, err
	}
	return s.suspects.Findings(rec.GetRegistrant(), rec.GetSeries())
}
