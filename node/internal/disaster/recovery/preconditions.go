package recovery

import (
	"context"
	"fmt"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// The methods in this file refuse a request before a second officer is asked to approve it. They change nothing.

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Backups_Split_FullMethodName:      call.CheckOf(s.CheckSplit),
		nodepb.Backups_Recover_FullMethodName:    call.CheckOf(s.CheckRecovery),
		nodepb.CAEscrow_Split_FullMethodName:     call.CheckOf(s.CheckCASplit),
		nodepb.Shares_Split_FullMethodName:       call.CheckOf(s.checkSplitAmong),
		nodepb.SealingKeys_Retire_FullMethodName: call.CheckOf(s.checkRetirement),
		nodepb.Shares_ReplaceCA_FullMethodName:   call.CheckOf(s.checkReplacement),
		nodepb.Closures_Offer_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.OfferClosureRequest) error {
			_, err := s.offer(ctx, req)
			return err
		}),
		nodepb.Closures_Accept_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.AcceptClosureRequest) error {
			_, err := s.acceptance(ctx, req)
			return err
		}),
	}
}

// CheckSplit checks a request for [EscrowServer.Split].
func (s *Service) CheckSplit(ctx context.Context, req *nodepb.SplitRequest) error {
	if err := s.checkShares(req.GetThreshold(), req.GetOfficers()); err != nil {
		return err
	}
	return s.checkKeyFiles(ctx)
}

// CheckCASplit checks a request for [CAEscrowServer.Split].
func (s *Service) CheckCASplit(ctx context.Context, req *nodepb.SplitCARequest) error {
	if err := s.cluster.CheckCA(ctx); err != nil {
		return err
	}
	return s.checkShares(req.GetThreshold(), req.GetOfficers())
}

// CheckRecovery checks a request for [EscrowServer.Recover]. The shares may still be presented after the approval.
func (s *Service) CheckRecovery(_ context.Context, req *nodepb.RecoverRequest) error {
	if !req.GetWithoutKeys() { // a running job takes further holders to give up
		return nil
	}
	if !s.recoverMu.TryLock() {
		return fmt.Errorf("a recovery is running: %w", rpc.ErrState)
	}
	s.recoverMu.Unlock()
	return nil
}

func (s *Service) checkShares(threshold uint32, officers []string) error {
	if s.accounts.Staffing() == account.Small { // the keys could all be one person's
		return message.New("share.not_by_keys").Wrap(rpc.ErrState)
	}
	if threshold < 2 || uint32(len(officers)) < threshold || len(officers) > identity.MaxShares {
		return fmt.Errorf("%d of %d shares: want at least 2, of at most %d: %w", threshold, len(officers), identity.MaxShares, rpc.ErrInvalid)
	}
	seen := map[string]bool{}
	for i, text := range officers {
		officer, err := identity.ParseRecipient(text)
		if err != nil || seen[officer.String()] {
			return fmt.Errorf("officer %d: want an age recipient that gets no other share: %w", i+1, rpc.ErrInvalid)
		}
		seen[officer.String()] = true
	}
	return nil
}
