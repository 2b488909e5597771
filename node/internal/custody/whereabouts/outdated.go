package whereabouts

import (
	"context"
	"slices"

	"dengbei/node/internal/network/offsite"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// Outdated returns the carriers of an inventory that the papers want destroyed. It includes what the job has yet to register, so that
// nothing is added to a set on the strength of a medium that an order has just reached.
func (s *Service) Outdated(ctx context.Context, inventory *carrier.Inventory) (offsite.Outdated, error) {
	if len(inventory.Entries()) == 0 {
		return offsite.Outdated{}, nil
	}
	orders, err := s.ordersAfter(map[string]uint64{})
	if err != nil {
		return offsite.Outdated{}, err
	}

	outdated := offsite.Outdated{All: map[string]bool{}, Uncertain: map[string]bool{}}
	for _, order := range orders {
		facts, err := s.mediaNow(ctx, order)
		if err != nil {
			return offsite.Outdated{}, err
		}

		listed := s.Carriers(facts, inventory)
		uncertain := uncertainOf(listed.Left, listed.Notes)
		for _, number := range listed.Left {
			if inventory.Find(number) == nil {
				continue
			}
			wasCertain := outdated.All[number] && !outdated.Uncertain[number]
			outdated.All[number], outdated.Uncertain[number] = true, !wasCertain && slices.Contains(uncertain, number)
		}
	}
	return outdated, nil
}

// mediaNow returns the registered facts of an order, with the findings on media that are still to be appended.
func (s *Service) mediaNow(ctx context.Context, order *registrypb.Release) (*Facts, error) {
	entries, _, err := s.read(order)
	if err != nil {
		return nil, err
	}
	found, err := s.discoverMedia(ctx, order)
	if err != nil {
		return nil, err
	}
	return factsOf(append(entries, entry{Facts: factsOf(entries).unknown(found)})), nil
}
