package storage

import (
	"context"
	"errors"
	"math"
	"slices"

	"dengbei/node/internal/store/fetch"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Refill fetches a repository whose volume was lost. A held copy is left to the replicator. What no centre has is reported as lost, as
// after a scrub, and closes the repository.
func (s *Service) Refill(ctx context.Context, id string) error {
	r, err := s.ledger.State().Repository(id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	defer s.disks.request(id) // which also deletes what an order has released meanwhile
	if !s.repos.owns(id) {
		return s.replicator.Mend(id)
	}

	defer s.repos.Forget(id) // its index may name packs that were never registered
	store, err := s.holdings.Store(id, true)
	if err != nil {
		return err
	}
	if err := s.repos.Fetcher.TakeRegistered(ctx, r, store); err != nil { // no manifest names them before the first backup
		return err
	}
	set, gap, err := s.repos.ExpectedAt(ctx, id, math.MaxUint64)
	if err != nil || gap != nil && !errors.Is(gap, rpc.ErrLost) {
		return errors.Join(err, gap)
	}

	result, err := s.repos.Fetcher.Files(ctx, fetch.Request{Repository: id, Files: slices.Collect(set.Files()), Store: store})
	if err != nil {
		return err
	}

	// One file that is really lost has the whole repository surveyed.
	for _, name := range result.Missing {
		f, _ := set.File(name)
		if _, err := s.scrubFile(ctx, store, true, f); errors.Is(err, rpc.ErrLost) {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}
