package dualcontrol

import (
	"context"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// Predecessors knows the officers of the servers that this one has replaced or taken over.
type Predecessors interface {
	// HasPredecessor reports whether there is such a server.
	HasPredecessor() bool
	// CheckColleague refuses the holder of an account who may be the officer of a first step.
	CheckColleague(account, first string, atMillis int64) error
}

// Restrict refuses the second step of a procedure to an officer who may have taken the first under an account of an earlier server.
func (s *Service) Restrict(c rpc.Call) error {
	find, caller := s.firstStepOf(c), c.Caller.Subject
	if find == nil || caller.Code != s.cfg.Centre || !s.cfg.Predecessors.HasPredecessor() {
		return nil
	}

	ctx, cancel := s.context(c, checkTimeout)
	defer cancel()
	by, atMillis, err := find(ctx)
	if err != nil {
		return err
	}
	return s.cfg.Predecessors.CheckColleague(caller.Account, by, atMillis)
}

// firstStep finds out who has taken one, and when. by is empty if nobody has.
type firstStep func(context.Context) (by string, atMillis int64, _ error)

// firstStepOf returns nil for a call that is no second step.
func (s *Service) firstStepOf(c rpc.Call) firstStep {
	shown := func(kind, id string) firstStep {
		return func(ctx context.Context) (string, int64, error) {
			step, err := findSecondStep(ctx, localConn{handlers: s.cfg.Handlers()}, kind, id)
			by, atMillis := step.preparation()
			return by, atMillis, err
		}
	}

	switch req := c.Request.(type) {
	case *nodepb.DecideDisposalRequest:
		if c.Method == nodepb.Disposals_Approve_FullMethodName {
			return shown("appraisal", req.GetId())
		}
	case *nodepb.ApprovePurgeRequest:
		return shown("purge", req.GetNumber())
	case *nodepb.CancelRequest:
		return shown("cancellation", req.GetNumber())
	case *nodepb.DecideUseRequest:
		if req.GetApprove() {
			return shown("use", req.GetId())
		}
	case *nodepb.DecideProtectionRequest:
		return shown("protection", "")
	case *nodepb.RemoveRequest:
		return shown("removal", req.GetCode())
	case *nodepb.HoldRecordRequest:
		if c.Method == nodepb.Disposals_Lift_FullMethodName {
			return func(ctx context.Context) (string, int64, error) { return s.cfg.FirstLift(ctx, req) }
		}
	}
	return nil
}

// preparation returns who has taken the first step, and when.
func (step secondStep) preparation() (by string, atMillis int64) {
	switch p := step.prepared.(type) {
	case *nodepb.Disposal:
		return p.GetPreparedBy(), p.GetPreparedAtMillis()
	case *nodepb.RecordPurge:
		return p.GetBlockedBy(), p.GetBlockedAtMillis()
	case *nodepb.Record:
		return p.GetCancellation().GetPreparedBy(), p.GetCancellation().GetPreparedAtMillis()
	case *nodepb.Use:
		return p.GetBy(), p.GetRequestedAtMillis()
	case *registrypb.PrepareProtection:
		return p.GetOfficer(), p.GetPreparedAtMillis()
	case *registrypb.PrepareRemoval:
		return p.GetOfficer(), p.GetPreparedAtMillis()
	}
	return "", 0
}
