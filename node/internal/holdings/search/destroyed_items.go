package search

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// An item that was destroyed without its record is still found by its catalogue entry, but not by its text.

// dropTextJob follows this centre's deletion orders. It begins with the first after each start, because the index does not sync its commits.
func (s *Service) dropTextJob() job.Job {
	return job.Job{
		Name: "item-text-disposal", Every: time.Minute, Pause: 5 * time.Second, Retry: job.Backoff{First: time.Second, Max: time.Minute},
		Changed: func() <-chan struct{} { return s.cfg.Ledger.State().Changed() },
		Run:     job.Plain(s.DropDestroyedText), Failure: job.Warn("the text of destroyed items is still in the data directory"),
	}
}

// DropDestroyedText deletes from the index and the data directory the text of the items that new orders have destroyed.
func (s *Service) DropDestroyedText(ctx context.Context) error {
	state := s.cfg.Ledger.State()
	repositories, err := state.Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	var failed []error
	for _, r := range repositories {
		orders, err := state.ReleasesAfter(r.GetId(), s.lastOrders[r.GetId()])
		if err != nil {
			return err
		}
		before := len(failed)
		for _, order := range orders { // one that fails does not hold up the later ones
			if err := errors.Join(s.removePages(ctx, order), s.dropItems(ctx, order), s.dropEnded(ctx, order)); err != nil {
				failed = append(failed, err)
			}
			if len(failed) == before {
				s.lastOrders[r.GetId()] = order.GetManifestSequence()
			}
		}
	}
	return errors.Join(failed...)
}

func (s *Service) dropItems(ctx context.Context, order *registrypb.Release) error {
	for _, seq := range order.GetItemRecords() {
		rec, err := s.cfg.Ledger.State().RecordBySeq(seq)
		if err == nil {
			err = s.cfg.Index.DropText(ctx, seq, registry.DestroyedItems(rec))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dropEnded takes an order's records out of the index if they had ended before. It learns of the others from the log.
func (s *Service) dropEnded(ctx context.Context, order *registrypb.Release) error {
	for _, seq := range order.GetRecords() {
		rec, err := s.cfg.Ledger.State().RecordBySeq(seq)
		if err == nil && rec.GetDestroyedAtMillis() != 0 && rec.GetEnded().GetKind() != uint32(tlog.LeafDestruction) {
			err = s.cfg.Index.Destroy(ctx, seq)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markDestroyed says of a hit that its item was destroyed, if so. The index may not have dropped its text yet.
func markDestroyed(hit *nodepb.ItemHit, rec *registrypb.Record, ordinal int) {
	if itemlist.MarkDestroyed(hit.GetItem(), rec, ordinal) {
		hit.Highlights = slices.DeleteFunc(hit.Highlights, func(h *nodepb.ItemHighlight) bool { return h.GetField() == string(itemindex.FieldText) })
	}
}
