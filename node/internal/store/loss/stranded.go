package loss

import (
	"context"
	"errors"
	"slices"

	"dengbei/registry/registrypb"
)

// rescueStranded gives records a new snapshot if theirs was written for an order that is lost. The repeated order would do that too,
// but it waits for the holders and the guardian.
func (s *Service) rescueStranded(ctx context.Context, id string) error {
	s.working.Lock()
	defer s.working.Unlock()

	orders, errOrders := s.c.Repositories.Destructions(id)
	lost, err := s.c.Losses.Records()
	if err := errors.Join(errOrders, err); err != nil {
		return err
	}

	written := map[string]bool{}
	for _, x := range orders {
		if !s.c.Repositories.AwaitsRepeat(x) {
			continue
		}
		for _, moved := range x.GetMoved() {
			written[moved.GetTo()] = true
		}
	}
	lost = slices.DeleteFunc(lost, func(rec *registrypb.Record) bool { return !isKept(rec, id) || !written[rec.GetSnapshot()] })
	if len(lost) == 0 {
		return nil
	}

	if salvaged, err := s.c.Storage.Salvage(ctx, id); err != nil || !salvaged {
		return err
	}
	for _, rec := range lost {
		now, err := s.c.Ledger.State().RecordBySeq(rec.GetSeq())
		if err != nil {
			return err
		}
		if now.GetSnapshot() != rec.GetSnapshot() { // its bag was read, and is as certified
			s.c.Losses.Mark(rec, false)
		}
	}
	return nil
}
