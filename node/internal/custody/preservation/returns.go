package preservation

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Content that is back in a repository takes nothing from what the centres have signed. Its discovery and its end are registered, and
// the papers append them.

// awaitsAgain reports whether the content of an order may be back in its repository, and no further order has taken it yet.
func (s *Service) awaitsAgain(x *registrypb.Release) bool {
	return s.repos.AwaitsRepeat(x) || s.awaitsLate(x)
}

// ReturnAlarms names the disposals and purges that wait to be ordered again. One that never will be is named by its paper alone.
func (s *Service) ReturnAlarms() (found []error, _ error) {
	state := s.ledger.State()
	repositories, err := state.Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}

	for _, r := range repositories {
		orders, err := s.ordersToRepeat(r.GetId())
		if err != nil {
			return nil, err
		}
		for _, x := range orders {
			what := message.New("deletion.disposal_returned", "id", hex.EncodeToString(x.GetId())[:12], "repository", r.GetId())
			if purge := x.GetTerms().GetPurge(); purge != nil {
				rec, err := state.RecordBySeq(purge.GetSeq())
				if err != nil {
					return nil, err
				}
				what = message.New("deletion.purge_returned", "record", rec.GetNumber(), "repository", r.GetId())
			}
			if !slices.ContainsFunc(found, func(known error) bool { return known.Error() == what.Error() }) {
				found = append(found, what)
			}
		}
	}
	return found, nil
}

// ordersToRepeat returns the orders about a repository that wait to be given again, and can be.
func (s *Service) ordersToRepeat(id string) (waiting []*registrypb.Release, _ error) {
	last, errLast := s.lastLateSearch(id)
	lost, err := s.ledger.State().LostFiles(id)
	if err := errors.Join(errLast, err); err != nil || len(lost)+len(last.Found) == 0 {
		return nil, err
	}
	orders, err := s.repos.Destructions(id)
	if err != nil {
		return nil, err
	}

	for _, x := range orders {
		waits := slices.Contains(last.Found, x.GetManifestSequence()) && !s.isStopped(x)
		if s.repos.AwaitsRepeat(x) {
			repeatable, err := s.repos.Repeatable(id, x.GetManifestSequence())
			if err != nil {
				return nil, err
			}
			waits = len(repeatable) > 0 && !s.isUntraceable(orderKey{id, x.GetManifestSequence()})
		}
		if waits && s.storage.Objection(s.cfg.Centre, x.GetId()) == nil {
			waiting = append(waiting, x)
		}
	}
	return waiting, nil
}

// isStopped reports whether the appraisal of an order was stopped since. A purge has none.
func (s *Service) isStopped(x *registrypb.Release) bool {
	disposal, _ := s.ledger.State().Disposal(s.cfg.Centre, x.GetId())
	return disposal.GetStopped() != nil
}

func (s *Service) returnsJob() job.Job {
	return job.Job{
		Name: "returned-content", Delay: time.Minute, Every: time.Minute,
		Failure: job.Warn("the papers do not date yet that destroyed content is back, or is gone again"), Run: job.Plain(s.NoteReturns),
	}
}

// NoteReturns registers for the papers what has come back into this centre's repositories, and what further orders have achieved.
func (s *Service) NoteReturns(ctx context.Context) error {
	if recovering, err := s.repos.Recovering(); err != nil || recovering {
		return err
	}
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)

	failed := []error{err}
	for _, r := range repositories {
		if err := s.noteReturnsIn(ctx, r.GetId()); err != nil && !ledger.Waits(err) {
			failed = append(failed, message.New("about.repository", "repository", r.GetId()).Wrap(err))
		}
	}
	return errors.Join(failed...)
}

func (s *Service) noteReturnsIn(ctx context.Context, id string) error {
	last, errLast := s.lastLateSearch(id)
	losses, errLosses := s.ledger.State().LossHistory(id)
	orders, err := s.repos.Destructions(id)
	if err := errors.Join(errLast, errLosses, err); err != nil {
		return err
	}
	searched := last.Clear != 0 || len(last.Found) > 0 || slices.ContainsFunc(orders, isLate)
	if len(losses) == 0 && !searched {
		return nil
	}

	for _, x := range orders {
		if err := errors.Join(s.noteReturn(ctx, x), s.endReturn(ctx, x)); err != nil {
			return err
		}
	}
	if last.Gone {
		return s.noteTraced(ctx, id, last)
	}
	return nil
}

// noteReturn registers it if the content of an order is back.
func (s *Service) noteReturn(ctx context.Context, x *registrypb.Release) error {
	head, err := s.ledger.State().Head(x.GetRepository()) // first, so that the order that ends the wait comes after it
	if err != nil || !s.awaitsAgain(x) {
		return err
	}
	if facts, err := s.whereabouts.Of(ctx, x); err != nil || facts.OpenReturn() != nil {
		return err
	}
	return s.whereabouts.NoteReturn(ctx, x, head.GetSequence())
}

// noteReturnNow is for the moment before an order is given again, which must not wait for its paper.
func (s *Service) noteReturnNow(ctx context.Context, x *registrypb.Release) {
	if err := s.noteReturn(ctx, x); err != nil {
		s.log.Info("a paper does not date yet that its content is back", "repository", x.GetRepository(), "err", err)
	}
}

// endReturn registers the end of an order's return, once the centres have confirmed the order that has taken the content.
func (s *Service) endReturn(ctx context.Context, x *registrypb.Release) error {
	facts, err := s.whereabouts.Of(ctx, x)
	if err != nil || facts.OpenReturn() == nil || s.awaitsAgain(x) {
		return err
	}
	open := *facts.OpenReturn()
	since, err := s.ledger.State().ReleasesAfter(x.GetRepository(), open.After)
	if err != nil {
		return err
	}

	taking := newest(since, func(y *registrypb.Release) bool { return registry.OrderedAgain(y.GetTerms()) })
	if taking == nil { // another order may have taken it, or this machine has not searched yet
		if clear, err := s.isClear(ctx, x.GetRepository()); err != nil || !clear {
			return err
		}
		taking = newest(since, storage.IsDestruction)
	}
	if taking != nil {
		if obeyed, err := s.isObeyedByAll(ctx, taking, nil); err != nil || !obeyed {
			return err
		}
	}
	return s.whereabouts.EndReturn(ctx, x, open)
}

// newest returns the last of some orders that matches, or nil.
func newest(orders []*registrypb.Release, matches func(*registrypb.Release) bool) *registrypb.Release {
	for _, x := range slices.Backward(orders) {
		if matches(x) {
			return x
		}
	}
	return nil
}

// isClear reports whether a repository, as it is now, has nothing for a late order.
func (s *Service) isClear(ctx context.Context, id string) (bool, error) {
	suspicion, errSuspicion := s.repos.Suspicion(ctx, id)
	last, err := s.lastLateSearch(id)
	return suspicion == nil || last.Clear == suspicion.Sequence, errors.Join(errSuspicion, err)
}

// isObeyedByAll reports whether each machine of an order has confirmed it without remains. One that has left need not, unless it has
// signed one of some earlier deletions.
func (s *Service) isObeyedByAll(ctx context.Context, x *registrypb.Release, earlier []*registrypb.Deletion) (bool, error) {
	shown, errShown := s.ShowRelease(ctx, x)
	deletions, err := s.ledger.State().Deletions(x.GetRepository(), x.GetManifestSequence())
	if err := errors.Join(errShown, err); err != nil || s.repos.IsOrderLost(x) {
		return false, err
	}

	hasRemains := func(d *registrypb.Deletion) bool { return len(d.GetRemains()) > 0 }
	awaited := func(c *nodepb.DisposalCopy) bool {
		excused := c.GetAway() && deletionOf(earlier, c.GetCentre()) == nil
		return deletionOf(deletions, c.GetCentre()) == nil && !excused
	}
	return !slices.ContainsFunc(deletions, hasRemains) && !slices.ContainsFunc(shown.GetCopies(), awaited), nil
}

// deletionOf returns a machine's among some deletions, or nil.
func deletionOf(deletions []*registrypb.Deletion, serverID string) *registrypb.Deletion {
	for _, d := range deletions {
		if registry.ServerID(d.GetHolder(), d.GetHolderSerial()) == serverID {
			return d
		}
	}
	return nil
}

// noteTraced ends the open place of the orders that have sealed a repository as untraced, after a search has proven their content gone.
func (s *Service) noteTraced(ctx context.Context, id string, last lateSearch) error {
	suspicion, errSuspicion := s.repos.Suspicion(ctx, id)
	orders, err := s.repos.Destructions(id)
	late := newest(orders, isLate)
	if err := errors.Join(errSuspicion, err); err != nil || late == nil || suspicion == nil || suspicion.Sequence != last.Clear {
		return err
	}

	for _, x := range suspicion.Orders {
		// The search was for the orders up to the late one, and only their content can it have taken from the holders.
		isEarlier := x.GetRepository() == id && x.GetManifestSequence() <= late.GetManifestSequence() || x.GetReleasedAtMillis() < late.GetReleasedAtMillis()
		if !isEarlier || !s.openPlaces(x, nil).hasUntraced(id) {
			continue
		}
		if err := s.noteTracedBy(ctx, x, late); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) noteTracedBy(ctx context.Context, x, late *registrypb.Release) error {
	facts, err := s.whereabouts.Of(ctx, x)
	if err != nil || facts.TracedBy(late.GetRepository()) != 0 {
		return err
	}
	signed, err := s.ledger.State().Deletions(x.GetRepository(), x.GetManifestSequence())
	if err != nil {
		return err
	}
	if obeyed, err := s.isObeyedByAll(ctx, late, signed); err != nil || !obeyed {
		return err
	}

	// A carrier may have the pack that was lost. Only the paper of the late order itself is sure to list it.
	ofLate, err := s.whereabouts.Of(ctx, late)
	if err != nil || !slices.Equal(x.GetId(), late.GetId()) && !facts.ListsMediaOf(ofLate) {
		return err
	}
	return s.whereabouts.NoteTraced(ctx, x, late)
}

// dateByLateOrders gives the copies the times at which they were rid of what their order could not trace.
func (s *Service) dateByLateOrders(r *nodepb.DisposalRelease, traced []whereabouts.Traced) error {
	for _, t := range traced {
		deletions, err := s.ledger.State().Deletions(t.Repository, t.Order)
		if err != nil {
			return err
		}
		for _, c := range r.GetCopies() {
			if c.GetDeletedAtMillis() != 0 {
				c.DeletedAtMillis = max(c.GetDeletedAtMillis(), deletionOf(deletions, c.GetCentre()).GetDeletedAtMillis())
			}
		}
	}
	return nil
}
