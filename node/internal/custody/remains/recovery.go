package remains

import (
	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// EraseRestored removes the erased submissions that a recovery has entered again from the audit log, which knows only that they were
// turned down. It may be repeated, as when further keys have come.
func (s *Service) EraseRestored() error {
	repositories, err := s.c.Ledger.State().Repositories(s.c.Node.Centre)
	if err != nil {
		return err
	}

	for _, r := range repositories {
		orders, err := s.c.Repositories.Destructions(r.GetId())
		if err != nil {
			return err
		}
		for _, order := range orders {
			if err := s.eraseRestoredOf(order); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Service) eraseRestoredOf(order *registrypb.Release) error {
	h, err := s.historyOf(order)
	if h == nil || err != nil {
		return err
	}

	for _, list := range h.lists {
		outcomes := h.outcomesAt(list.Server)
		wasErased := func(id digest.Digest) bool { return outcomes[intake.ReceiptNumber(id.Hex())] == erased }
		if err := s.c.Leftovers.EraseRestored(list, wasErased); err != nil {
			return err
		}
	}
	return nil
}
