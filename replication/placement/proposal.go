package placement

import "slices"

// Propose returns the centres with which an owner should make agreements, beside those that its candidates have, to come as near to its
// class as these others allow. Of two that serve equally well it takes the earlier one, so the caller sorts them by what it prefers.
func Propose(s Situation, others []Candidate) (proposed []Candidate) {
	s.Candidates = slices.Clone(s.Candidates)

	for range MaxCopies {
		var best *Candidate
		reached := s.quality(s.choose(s.Candidates))
		for _, c := range others {
			if c.Code == s.Owner.Code || slices.ContainsFunc(s.Candidates, func(x Candidate) bool { return x.Code == c.Code }) {
				continue
			}
			c.Agreed = true
			if q := s.quality(s.choose(append(slices.Clone(s.Candidates), c))); q.compare(reached) > 0 {
				best, reached = &c, q
			}
		}
		if best == nil {
			break
		}
		s.Candidates, proposed = append(s.Candidates, *best), append(proposed, *best)
	}
	return proposed
}
