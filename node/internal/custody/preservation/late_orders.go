package preservation

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"dengbei/chunkstore/prune"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// lateSearch is the outcome of the last search of a repository for destroyed content.
type lateSearch struct {
	Clear uint64   `json:"clear,omitempty"` // the sequence of the [storage.Suspicion] for which nothing is left to take out
	Found []uint64 `json:"found,omitempty"` // manifests of the orders whose content may wait for a late one
	Gone  bool     `json:"gone,omitempty"`  // with Clear: after a late order, nothing of any of its orders is left, not even in a lost pack
}

func (s *Service) lastLateSearch(repository string) (last lateSearch, err error) {
	err = datadir.LoadProgress(s.cfg, s.log, datadir.Unused, repository+".late", &last)
	return last, err
}

func (s *Service) saveLateSearch(repository string, x lateSearch) error {
	return datadir.SaveProgress(s.cfg, datadir.Unused, repository+".late", x)
}

// awaitsLate reports whether a search has found what may be the content of an order, and no late order has taken it yet.
func (s *Service) awaitsLate(x *registrypb.Release) bool {
	last, _ := s.lastLateSearch(x.GetRepository()) // the next search finds it again
	return slices.Contains(last.Found, x.GetManifestSequence())
}

// orderLate searches a repository in which an order may have missed something, once for each change, and has that deleted.
func (s *Service) orderLate(ctx context.Context, r *registrypb.Repository) error {
	suspicion, errSuspicion := s.repos.Suspicion(ctx, r.GetId())
	last, err := s.lastLateSearch(r.GetId())
	if err := errors.Join(errSuspicion, err); err != nil {
		return err
	}
	if suspicion == nil && len(last.Found) > 0 { // a crash has come right after the late order
		return s.saveLateSearch(r.GetId(), lateSearch{})
	}
	if suspicion == nil || last.Clear == suspicion.Sequence || s.isUntraceable(orderKey{r.GetId(), suspicion.Sequence}) {
		return nil
	}
	if kept, err := s.storage.HasLatePack(ctx, r.GetId()); err != nil || kept {
		return err
	}

	err = s.takeOutLate(ctx, r, suspicion)
	if errors.Is(err, rpc.ErrLost) || errors.Is(err, prune.ErrUnsafe) { // until that loss is registered
		s.log.Warn("a repository cannot be searched for destroyed content", "repository", r.GetId(), "err", err)
		return nil
	}
	return err
}

func (s *Service) takeOutLate(ctx context.Context, r *registrypb.Repository, suspicion *storage.Suspicion) error {
	first, allowed := s.firstOfLate(r, suspicion.Orders)
	d, unlisted, err := s.destroyedBy(ctx, first, suspicion.Orders)
	if err != nil {
		return err
	}
	d.late = true
	untilRestart := func() { s.untraceable.Store(orderKey{r.GetId(), suspicion.Sequence}, true) }

	err = d.searchLate(ctx, r, suspicion)
	if err == nil {
		for _, x := range suspicion.Orders {
			s.noteReturnNow(ctx, x)
		}
	}
	if err == nil && !allowed { // the papers name what was found
		untilRestart()
		return nil
	}
	if err == nil {
		err = d.issueAgain(ctx, r, first, &registrypb.OrderTerms{Late: true})
	}

	var outcome lateSearch // after an order it is searched once more
	switch {
	case errors.Is(err, errNothingTraced) && unlisted:
		untilRestart()
	case errors.Is(err, errNothingTraced):
		outcome.Clear = suspicion.Sequence
		if outcome.Gone, err = d.isGone(ctx, r); err != nil {
			return err
		}
	case err != nil:
		return err
	}
	return s.saveLateSearch(r.GetId(), outcome)
}

// firstOfLate returns the order under which a late one is given: the newest whose paper says that content may stay in the repository,
// or else the newest. allowed is false if all were stopped or refused since.
func (s *Service) firstOfLate(r *registrypb.Repository, orders []*registrypb.Release) (first *registrypb.Release, allowed bool) {
	for _, x := range slices.Backward(orders) {
		if s.isStopped(x) || s.storage.Objection(s.cfg.Centre, x.GetId()) != nil {
			continue
		}
		if s.openPlaces(x, nil).hasUntraced(r.GetId()) {
			return x, true
		}
		first = cmp.Or(first, x)
	}
	return cmp.Or(first, orders[0]), first != nil
}

// searchLate returns [errNothingTraced] unless a late order would take something away, and notes that for the papers.
func (d *Destruction) searchLate(ctx context.Context, r *registrypb.Repository, suspicion *storage.Suspicion) error {
	s := d.Service
	if len(d.removal().Paths) == 0 {
		return errNothingTraced
	}
	if err := awaitHolders(s.storage.BehindPlan(r, d.removal())); err != nil { // the search pauses registration
		return err
	}

	return s.storage.Rewrite(ctx, r.GetId(), func(w *storage.Rewriter) error {
		if found, err := w.HasRemains(ctx, d.removal(), suspicion); err != nil || !found {
			return cmp.Or(err, errNothingTraced)
		}

		var outcome lateSearch
		for _, x := range suspicion.Orders {
			if x.GetRepository() == r.GetId() {
				outcome.Found = append(outcome.Found, x.GetManifestSequence())
			}
		}
		return s.saveLateSearch(r.GetId(), outcome)
	})
}

// isGone reports whether a repository has had a late order, and is proven to have nothing left of the destruction.
func (d *Destruction) isGone(ctx context.Context, r *registrypb.Repository) (gone bool, _ error) {
	orders, err := d.Service.repos.Destructions(r.GetId())
	if err != nil || !slices.ContainsFunc(orders, isLate) || len(d.removal().Paths) == 0 {
		return false, err
	}

	err = d.Service.storage.Rewrite(ctx, r.GetId(), func(w *storage.Rewriter) (err error) {
		gone, err = w.IsGone(ctx, d.removal())
		return err
	})
	return gone, err
}

func isLate(x *registrypb.Release) bool { return x.GetTerms().GetLate() }
