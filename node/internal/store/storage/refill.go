package storage

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// Replaceable returns an error unless some holder has signed for the newest backup of a repository of this centre.
func (s *Service) Replaceable(id string) error {
	state := s.ledger.State()
	head, err := state.Head(id)
	if errors.Is(err, registry.ErrNotFound) || state.CentreOf(registry.FirstOwner(id)) != s.cfg.Centre {
		return nil
	}
	if err != nil {
		return err
	}
	receipts, err := state.Receipts(id)
	if err == nil && !slices.ContainsFunc(receipts, func(r *registrypb.Receipt) bool { return r.GetManifestSequence() >= head.GetSequence() }) {
		err = fmt.Errorf("no other centre has the newest records of repository %s", id)
	}
	return err
}

// Refill fetches a repository whose volume was lost. A held copy is left to the replicator. What no centre has is reported as lost, as
// after a scrub, and closes the repository.
func (s *Service) Refill(ctx context.Context, id string) error {
	r, err := s.ledger.State().Repository(id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if r.GetOwner() != s.cfg.Centre {
		return s.replicator.Mend(id)
	}
	defer s.repos.Forget(id) // its index may name packs that were never registered
	store, err := s.holdings.Store(id, true)
	if err != nil {
		return err
	}
	set, gap, err := s.repos.ExpectedAt(ctx, id, math.MaxUint64)
	if err != nil || gap != nil && !errors.Is(gap, rpc.ErrLost) {
		return errors.Join(err, gap)
	}
	for _, f := range r.GetFiles() {
		if err := (filestore.RepairingStore{Store: store}).Take(ctx, f); err != nil {
			return err
		}
	}
	files := slices.Collect(set.Files())
	_, custodians, err := s.holdings.Custodians(r)
	if err != nil {
		return err
	}
	if sources, _ := s.holdings.DialAll(ctx, custodians); len(sources) > 0 && len(files) > 0 {
		_, err := replication.Gather(ctx, replication.GatherConfig{Repository: id, Files: files, Sources: sources, Store: store, Logger: s.log})
		if incomplete := new(replication.IncompleteError); err != nil && !errors.As(err, &incomplete) {
			return err
		}
	}
	return s.finishRefill(ctx, store, files)
}

// finishRefill erases the files that an order has released while they were fetched, and looks for those that did not come.
func (s *Service) finishRefill(ctx context.Context, store *filestore.Store, files []manifest.File) error {
	set, _, err := s.repos.RegisteredSet(ctx, store.ID)
	if err != nil {
		return err
	}
	released, err := s.repos.ReleasedNames(ctx, store.ID, set)
	if err != nil {
		return err
	}
	for _, f := range files {
		_, here, err := store.Has(ctx, f.Name)
		switch {
		case err != nil:
		case released[f.Name]:
			var name chunkstore.Name
			if name, err = store.Name(f.Name); err == nil {
				err = volumes.IgnoreLock(store.Files.Erase(ctx, name))
			}
		case !here:
			if _, err = s.scrubFile(ctx, store, true, f); errors.Is(err, rpc.ErrLost) {
				err = nil
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return nil
}
