package offsite

import (
	"time"

	"dengbei/node/internal/store/assignment"
	"dengbei/registry/registrypb"
	"dengbei/replication/placement"
)

// Confirmed is what the registry alone says of the copies of a repository, so any centre can tell it.
type Confirmed struct {
	Copies, Wanted uint32 // with the owner's
	BelowClass     bool   // too few, or the centres with an agreement cannot meet the class
}

// Confirmed counts the copies of a repository of any centre: those with its newest records, and holders by media that have
// confirmed a shipment. An empty repository has none.
func (s *Service) Confirmed(facts *assignment.Facts, r *registrypb.Repository) (Confirmed, error) {
	situation, err := facts.Situation(r)
	if err != nil || situation.Sequence == 0 {
		return Confirmed{}, err
	}
	needed, err := s.neededSequence(r.GetId())
	if err != nil {
		return Confirmed{}, err
	}
	standings, err := s.ledger.State().CopyStandings(r.GetId())
	if err != nil {
		return Confirmed{}, err
	}

	c := Confirmed{Wanted: max(facts.Class(r).GetCopies(), 1)}
	if lost, err := s.hasLostRecords(r.GetOwner(), r.GetId()); err != nil || lost { // then no copy is whole, whatever its receipt says
		c.BelowClass = true
		return c, err
	}
	for _, x := range standings {
		if x.Has(needed) {
			c.Copies++
		}
	}
	agreements, err := s.shipping(r, time.Now())
	if err != nil {
		return c, err
	}
	for _, a := range agreements {
		arrival, err := s.arrivalUnder(a, r.GetId())
		if err != nil {
			return c, err
		}
		if holder := assignment.ByMedia(a, arrival.GetReceipt()); holder.Sequence > 0 {
			holder.City = s.ledger.State().Divisions().City(holder.Code)
			situation.ByMedia = append(situation.ByMedia, holder)
			c.Copies++
		}
	}
	c.BelowClass = c.Copies < c.Wanted || len(placement.Make(situation).Shortfalls) > 0
	return c, nil
}
