package recovery

import (
	"context"
	"errors"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// hasOwnQuestion reports whether a recovery or rollback of this server may have lost decisions. Only this server knows of that, so a
// successor would not be asked for them.
func (s *Service) hasOwnQuestion() (bool, error) {
	if errors.Is(s.ledger.CheckDecisions(s.cfg.Centre), rpc.ErrRolledBack) {
		return true, nil
	}
	u, err := s.ledger.Unconfirmed(s.cfg.Centre)
	return u.Restricts && u.Registered() == 0, err
}

// OfferJob withdraws this centre's offer to close when such a question comes up. Its officers answer that, and offer again. The offer
// of a lost server needs no withdrawal, since it ends with that server.
func (s *Service) OfferJob() job.Job {
	const every = 5 * time.Second
	return job.Job{
		Name: "closure-offer", Changed: s.ledger.Changed, Every: every, Pause: time.Second,
		When: func() bool { return s.offeredTo(s.cfg.Centre) != "" },
		Run:  job.Plain(s.withdrawDoubtfulOffer), Failure: job.Warn("the offer to close is not withdrawn yet"),
	}
}

func (s *Service) withdrawDoubtfulOffer(ctx context.Context) error {
	if open, err := s.hasOwnQuestion(); err != nil || !open {
		return err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil || s.offeredTo(s.cfg.Centre) == "" {
		return err
	}

	code := s.cfg.Centre
	s.log.Warn("the offer to close is withdrawn until officers have confirmed their later decisions")
	return s.proposeStep(ctx, &registrypb.ClosureStep{Code: code, By: code, Number: s.ledger.State().Closure(code).GetOffer().GetNumber() + 1})
}
