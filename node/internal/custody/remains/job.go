package remains

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/registrypb"
)

// Job searches after each order until nothing is left to do. After a start it goes through all orders once, because the data directory
// may have been put back, and an order of release 0.6 has no search yet.
func (s *Service) Job() job.Job {
	w := &watcher{Service: s, seen: map[string]uint64{}}
	return job.Job{
		Name: "remains", Every: 5 * time.Second, Retry: job.Backoff{First: 5 * time.Second, Max: 5 * time.Minute},
		Failure: job.Warn("the search for what a disposal or purge has left is not finished"), Run: job.Plain(w.run),
	}
}

type watcher struct {
	*Service
	seen       map[string]uint64 // the last order of each repository
	open       []*openOrder
	quarantine digest.Digest // its revision at the last round
}

type openOrder struct {
	*registrypb.Release
	stage stage
}

func (w *watcher) run(ctx context.Context) (failed error) {
	if recovering, err := w.c.Repositories.Recovering(); recovering || err != nil { // it would find records unreadable
		return err
	}
	if err := w.addNewOrders(); err != nil || len(w.open) == 0 {
		return err
	}

	revision := w.c.Leftovers.Revision()
	for _, order := range w.open {
		nothingNew := order.stage == watching && revision == w.quarantine
		if nothingNew || w.awaitsErasure(order.Release) {
			continue
		}

		var err error
		if order.stage, err = w.advance(ctx, order.Release); !ledger.Waits(err) {
			failed = errors.Join(failed, err)
		}
	}

	w.quarantine = revision
	w.open = slices.DeleteFunc(w.open, func(order *openOrder) bool { return order.stage == finished })
	return failed
}

func (w *watcher) addNewOrders() error {
	state := w.c.Ledger.State()
	repositories, err := state.Repositories(w.c.Node.Centre)
	if err != nil {
		return err
	}

	for _, r := range repositories {
		orders, err := state.ReleasesAfter(r.GetId(), w.seen[r.GetId()])
		if err != nil {
			return err
		}
		for _, order := range orders {
			if w.seen[r.GetId()] = order.GetManifestSequence(); storage.IsDestruction(order) {
				w.open = append(w.open, &openOrder{Release: order})
			}
		}
	}
	return nil
}

// awaitsErasure reports a purge that this server has not confirmed. The job that erases it makes the first search.
func (w *watcher) awaitsErasure(order *registrypb.Release) bool {
	if !isPurge(order) {
		return false
	}
	all, err := w.c.Ledger.State().PurgeConfirmations(order.GetTerms().GetPurge().GetSeq())
	return err != nil || confirmationOf(all, w.c.ServerID) == nil
}
