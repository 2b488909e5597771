package offsite

import (
	"context"
	"errors"
	"math"
	"slices"

	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

var errOutdated = errors.New("the holder has followed a deletion order during the check")

// CheckCurrent returns an error if an order has outdated a receipt since an audit or a drill took it. Missing files then say nothing
// against its holder.
func (s *Service) CheckCurrent(ctx context.Context, x *registrypb.Receipt) error {
	_ = s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE) // without a quorum the replica has to do
	state := s.ledger.State()
	r, err := state.Repository(x.GetRepository())
	if err != nil {
		return err
	}
	copies, errCopies := s.CopiesOf(r)
	orders, err := state.ReleasesAfter(r.GetId(), x.GetManifestSequence())
	if err := errors.Join(errCopies, err); err != nil || len(orders) == 0 {
		return err
	}

	// A former holder gets no replacements, and leaves the copies only when it has finished deleting.
	following, err := s.storage.Behind(r, math.MaxUint64)
	if err != nil {
		return err
	}
	if !slices.Contains(following, x.GetHolder()) && slices.ContainsFunc(orders, storage.IsDestruction) {
		return errOutdated
	}

	// Any other signs for an order's manifest before it deletes.
	hasNotFollowed := func(now *registrypb.Receipt) bool {
		return now.GetHolder() == x.GetHolder() && now.GetManifestSequence() < orders[0].GetManifestSequence()
	}
	if slices.ContainsFunc(copies, hasNotFollowed) {
		return nil
	}
	return errOutdated
}
