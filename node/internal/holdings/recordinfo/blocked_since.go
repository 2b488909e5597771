package recordinfo

import "time"

// BlockedSince returns the numbers of the records that were blocked after an instant, and still are.
func (s *Reader) BlockedSince(at time.Time) (numbers []string, _ error) {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	if err != nil {
		return nil, err
	}

	for _, p := range purges {
		if p.GetUnblocking() != nil || p.GetBlockedAtMillis() <= at.UnixMilli() {
			continue
		}
		rec, err := state.RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, rec.GetNumber())
	}
	return numbers, nil
}
