package preservation

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A guardian agrees to the files of one plan. An order that only gives back space would make that plan void, so it waits.

// afterGuarded returns a step that does nothing in a repository in which a disposal or purge waits under the guard.
func (s *Service) afterGuarded(step func(context.Context, *registrypb.Repository) error) func(context.Context, *registrypb.Repository) error {
	return func(ctx context.Context, r *registrypb.Repository) error {
		guard, err := s.ledger.State().Guard(s.cfg.Centre)
		if err != nil {
			return err
		}
		if !registry.Guarded(guard) {
			return step(ctx, r)
		}

		waiting, err := s.waitingRemovals(r.GetId())
		if err != nil {
			return err
		}
		for _, removal := range waiting {
			if planned, err := s.storage.HasOpenPlan(r.GetId(), removal); err != nil || planned {
				return err
			}
		}
		return step(ctx, r)
	}
}

// waitingRemovals returns what names the plans of the approved disposals and purges that may still be ordered in a repository.
func (s *Service) waitingRemovals(id string) (waiting []storage.Removal, _ error) {
	state := s.ledger.State()
	disposals, errDisposals := state.Disposals(s.cfg.Centre)
	purges, errPurges := state.Purges()
	again, err := s.ordersToRepeat(id)
	if err := errors.Join(errDisposals, errPurges, err); err != nil {
		return nil, err
	}
	if len(again) > 0 {
		waiting = append(waiting, storage.Removal{Again: true})
	}

	for _, d := range disposals {
		appraisal := d.GetAppraisal().GetId()
		if d.GetApproval() != nil && d.GetStopped() == nil && s.storage.Objection(s.cfg.Centre, appraisal) == nil {
			waiting = append(waiting, storage.Removal{Reason: registrypb.OrderReason_ORDER_REASON_DISPOSAL, Appraisal: appraisal})
		}
	}

	isWaiting := func(p *registrypb.Purge) bool {
		block := p.GetBlock()
		if state.CentreOf(block.GetAuthority()) != s.cfg.Centre || p.GetApproval() == nil || p.GetUnblocking() != nil || p.GetPurgedAtMillis() != 0 {
			return false
		}
		return !state.PurgeHeld(block.GetSeq()) && s.storage.Objection(s.cfg.Centre, block.GetId()) == nil
	}
	if slices.ContainsFunc(purges, isWaiting) {
		waiting = append(waiting, storage.Removal{Reason: registrypb.OrderReason_ORDER_REASON_PURGE})
	}
	return waiting, nil
}
