package offsite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// errDoubtWaits says that an incomplete copy still counts in the registry. That is tried again after doubtAgain.
var errDoubtWaits = errors.New("the doubt about a copy is not registered")

const doubtAgain = 15 * time.Second

// AskUnreported has the holders compare their copies while they cannot register the result themselves, for want of a quorum.
// A copy that lacks files is put in doubt.
func (s *Service) AskUnreported(ctx context.Context) error {
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil || len(repositories) == 0 {
		return err
	}
	canReport := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE) == nil

	for _, r := range repositories {
		err = errors.Join(err, s.askHolders(ctx, r, canReport))
	}
	return err
}

func (s *Service) askHolders(ctx context.Context, r *registrypb.Repository, canReport bool) error {
	known := map[string]audited{}
	copies, err := s.CopiesOf(r)
	if err := errors.Join(err, datadir.LoadProgress(s.cfg, s.log, datadir.Audited, r.GetId(), &known)); err != nil {
		return err
	}

	var unregistered error
	for _, x := range copies {
		a := known[x.GetHolder()]
		if canReport && !a.Incomplete {
			continue
		}

		if complete, answered := s.isComplete(ctx, x); answered && complete == a.Incomplete {
			a.Incomplete, a.Round = !complete, time.Time{} // only a new audit lifts a doubt
			known[x.GetHolder()] = a
			if err := datadir.SaveProgress(s.cfg, datadir.Audited, r.GetId(), known); err != nil {
				return err
			}
		}
		if a.Incomplete {
			unregistered = errors.Join(unregistered, s.doubtCopy(ctx, x, a))
		}
	}
	if unregistered != nil {
		return fmt.Errorf("%w: %w", errDoubtWaits, unregistered)
	}
	return nil
}

// isComplete gets no answer from a holder that is away.
func (s *Service) isComplete(ctx context.Context, x *registrypb.Receipt) (complete, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, auditAnswer)
	defer cancel()

	reply, err := s.progressAt(ctx, x.GetHolder(), &nodepb.ProgressRequest{Compare: x.GetRepository()})
	return reply.GetComplete(), err == nil && reply.Complete != nil
}
