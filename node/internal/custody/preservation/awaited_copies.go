package preservation

import (
	"context"
	"slices"

	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// AwaitsCopies reports whether the paper of an order has an open place, or a centre that is still to delete its copy.
func (s *Service) AwaitsCopies(ctx context.Context, order *registrypb.Release) (bool, error) {
	shown, err := s.ShowRelease(ctx, order)
	awaited := func(c *nodepb.DisposalCopy) bool { return c.GetDeletedAtMillis() == 0 && !c.GetAway() }
	return len(shown.GetOtherCopies()) > 0 || slices.ContainsFunc(shown.GetCopies(), awaited), err
}
