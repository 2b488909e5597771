package opening

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/papers/page"
)

// published is what the last export of the catalogue has listed. It has no text of an item.
type published struct {
	Fields []string         `json:"fields"`
	Items  map[uint64][]int `json:"items"` // ordinals, by the position of their record
}

// notePublished stores what an export has listed, in place of the one before.
func (s *Service) notePublished(x published) error {
	s.publishing.Lock()
	defer s.publishing.Unlock()

	if err := datadir.SaveProgress(s.c.Node, datadir.PublicCatalogue, "", x); err != nil {
		return err
	}
	s.outdatedSince.Store(0)
	return nil
}

// CatalogueJob runs [Service.IsCatalogueOutdated], at once after a block or a disposal.
func (s *Service) CatalogueJob() job.Job {
	return job.Job{
		Name: "public-catalogue", Delay: time.Minute, Every: time.Hour, Retry: job.Backoff{First: time.Minute, Max: time.Hour},
		Version: func() uint64 {
			state := s.c.Ledger.State()
			return state.Revision(registry.PurgesRevision) + state.Revision(registry.DisposalsRevision)
		},
		Run: job.Plain(func(ctx context.Context) error {
			_, err := s.IsCatalogueOutdated(ctx)
			return err
		}),
		Failure: job.Warn("it is not known whether the public catalogue is outdated"),
	}
}

// IsCatalogueOutdated reports whether the last export lists an item that a new one would not. [Service.Due] then reminds of it.
func (s *Service) IsCatalogueOutdated(ctx context.Context) (bool, error) {
	s.publishing.Lock()
	defer s.publishing.Unlock()

	var last published
	if err := datadir.LoadProgress(s.c.Node, s.c.Log, datadir.PublicCatalogue, "", &last); err != nil || len(last.Items) == 0 {
		return false, err
	}
	outdated, err := s.listsTooMuch(ctx, last)
	if err != nil {
		return false, err
	}

	if outdated {
		s.outdatedSince.CompareAndSwap(0, time.Now().UnixMilli())
	} else {
		s.outdatedSince.Store(0) // as after the end of a block
	}
	return outdated, nil
}

func (s *Service) listsTooMuch(ctx context.Context, last published) (bool, error) {
	all, err := s.holdings(ctx)
	if err != nil {
		return false, err
	}

	c := &catalogue{Fields: last.Fields}
	if c.Catalogue, err = page.Load(localeFiles, "zh-CN"); err != nil {
		return false, err
	}
	found := 0
	for _, h := range all {
		before := last.Items[h.GetSeq()]
		if len(before) == 0 {
			continue
		}
		found++

		rows, err := s.rowsOf(ctx, c, h)
		switch {
		case errors.Is(err, registry.ErrBlocked):
			return true, nil
		case errors.Is(err, rpc.ErrLost): // its items are still opened
			continue
		case err != nil:
			return false, err
		}

		now := ordinalsOf(rows)
		isGone := func(ordinal int) bool {
			_, listed := slices.BinarySearch(now, ordinal)
			return !listed
		}
		if slices.ContainsFunc(before, isGone) {
			return true, nil
		}
	}
	return found < len(last.Items), nil
}

func ordinalsOf(rows []entry) (ordinals []int) {
	for _, e := range rows {
		ordinals = append(ordinals, e.id.Ordinal)
	}
	return ordinals
}
