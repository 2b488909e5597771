package search

import (
	"context"
	"errors"
	"math"

	"dengbei/node/internal/holdings/itemindex"
)

// Total counts the items of this centre that the caller may search, without the destroyed ones.
// It does not wait for the index: complete is false while that is behind.
func (s *Service) Total(ctx context.Context) (items uint64, complete bool, err error) {
	scope := s.scope(ctx, nil)
	fonds, errFonds := s.cfg.Index.Browse(ctx, scope, itemindex.Branch{Limit: math.MaxInt32 - 1})
	destroyed, err := s.cfg.Index.Browse(ctx, scope, itemindex.Branch{Destroyed: true, Limit: math.MaxInt32 - 1})
	if err := errors.Join(errFonds, err); err != nil {
		return 0, false, err
	}

	for _, g := range fonds.Groups {
		items += uint64(g.Items)
	}
	for _, g := range destroyed.Groups {
		items -= min(items, uint64(g.Items))
	}
	return items, fonds.Status.Complete(), nil
}
