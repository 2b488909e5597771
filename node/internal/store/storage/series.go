package storage

import (
	"context"
	"errors"
	"fmt"

	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// maxSnapshots ends the repository of a series, which bounds what opening it costs.
const maxSnapshots = 10_000

// Series returns the repository that takes the next version of a series, made and registered if there is none yet.
func (k *Repositories) Series(ctx context.Context, class string, series *registrypb.SeriesID) (*Repository, error) {
	r, err := k.seriesRepository(class, series)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.forWriting(ctx, r)
}

// SeriesBase opens that repository for reading. It returns nil if it does not exist yet.
func (k *Repositories) SeriesBase(ctx context.Context, class string, series *registrypb.SeriesID) (*Repository, error) {
	r, err := k.seriesRepository(class, series)
	if err != nil {
		return nil, err
	}
	own, err := k.Registered(ctx, r.GetId())
	if errors.Is(err, registry.ErrNotFound) {
		return nil, nil
	}
	return own, err
}

// seriesRepository names the current repository of a series. Its size does not end it: the next one would have to store a whole version
// again, and a data set above the limit would never share a chunk.
func (k *Repositories) seriesRepository(class string, series *registrypb.SeriesID) (*registrypb.Repository, error) {
	if !registry.ValidClass(class) { // it becomes a path
		return nil, fmt.Errorf("class %.80q names no repository: %w", class, rpc.ErrInvalid)
	}
	for epoch := uint32(firstEpoch); ; epoch++ {
		id := registry.SeriesRepositoryID(k.cfg.Centre, class, epoch, series)
		closed, err := k.Closed(id)
		if err != nil {
			return nil, err
		}
		retired, err := k.retired(id)
		if err != nil {
			return nil, err
		}
		head, err := k.ledger.State().Head(id)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if closed == "" && !retired && head.GetSequence() < maxSnapshots {
			return &registrypb.Repository{Id: id, Owner: k.cfg.Centre, Class: class, Epoch: epoch, Series: series}, nil
		}
	}
}
