package opening

import (
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A decision to keep an item closed holds for its later versions. An opening is about what the officers saw, so it does not.

// versionsSeen returns the position of the log up to which a review now sees what a record's items have from earlier versions. It is 0
// while that is not known.
func (s *Service) versionsSeen(rec *registrypb.Record) uint64 {
	if !rec.GetLinked() {
		return 0
	}
	return s.c.Ledger.State().Size()
}

// followVersions ends the openings that have not seen the stricter label of an earlier version, and adds the decisions that keep an
// earlier version closed.
func (s *Service) followVersions(rec *registrypb.Record, last map[int]*decision) error {
	lineage := s.c.Ledger.State().Lineage()
	related := lineage.Related(rec)
	if len(related) == 0 {
		return lineage.Err()
	}

	for ordinal, d := range last {
		closedAt, err := s.c.Lists.ClosedAt(lineage, registry.Version{Record: rec, Ordinal: ordinal})
		if err != nil {
			return err
		}
		if d.State == stateOpened && closedAt != 0 && closedAt >= d.Versions {
			delete(last, ordinal)
		}
	}

	before := map[int]*decision{}
	for _, other := range related {
		if other.GetSeq() > rec.GetSeq() {
			break
		}
		decided, err := s.registeredDecisions(other.GetSeq())
		if err != nil {
			return err
		}
		for ordinal, d := range decided {
			for _, later := range lineage.Later(registry.Version{Record: other, Ordinal: ordinal}) {
				if later.Record.GetSeq() == rec.GetSeq() {
					before[later.Ordinal] = d
				}
			}
		}
	}
	for ordinal, d := range before {
		if last[ordinal] == nil && d.State == stateClosed {
			last[ordinal] = d
		}
	}
	return lineage.Err()
}
