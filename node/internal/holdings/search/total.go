package search

import (
	"context"
	"math"

	"dengbei/node/internal/holdings/itemindex"
)

// Total counts the items of this centre that the caller may search. It does not wait for the index: complete is false while that is behind.
func (s *Service) Total(ctx context.Context) (items uint64, complete bool, err error) {
	fonds, err := s.cfg.Index.Browse(ctx, s.scope(ctx, nil), itemindex.Branch{Limit: math.MaxInt32 - 1})
	for _, g := range fonds.Groups {
		items += uint64(g.Items)
	}
	return items, err == nil && fonds.Status.Complete(), err
}
