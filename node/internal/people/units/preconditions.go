package units

import (
	"context"
	"errors"
	"fmt"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// The methods in this file refuse a request before a second officer is asked to approve it. They change nothing.

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Network_AddRegistrant_FullMethodName: call.CheckOf(s.CheckRegistrant),
		nodepb.Browsers_Invite_FullMethodName:       call.CheckOf(s.CheckBrowserInvitation),
		nodepb.Registrants_Change_FullMethodName:    call.CheckOf(s.CheckChange),
		nodepb.Registrants_Propose_FullMethodName:   call.CheckOf(s.CheckProposal),
	}
}

// CheckChange checks a request for [RegistrantsServer.Change].
func (s *Service) CheckChange(ctx context.Context, req *nodepb.ChangeUnitRequest) error {
	d, err := s.draftChange(ctx, req)
	if err != nil {
		return err
	}
	return s.checkUnit(ctx, d)
}

// CheckProposal checks a request for [RegistrantsServer.Propose].
func (s *Service) CheckProposal(ctx context.Context, req *nodepb.ProposeUnitAgreementRequest) error {
	d, err := s.draftProposal(ctx, req)
	if err != nil {
		return err
	}
	if s.isProposed(d) {
		entry, err := s.showUnit(rpc.CallerOf(ctx).Subject, req.GetId())
		if err != nil {
			return err
		}
		return &rpc.Stored{Reply: entry}
	}
	return s.checkUnit(ctx, d)
}

func (s *Service) checkUnit(ctx context.Context, d *draft) error {
	c, err := s.unitCommand(ctx, d)
	if err != nil {
		return err
	}
	return s.c.Ledger.Check(c)
}

// CheckRegistrant checks a request for [RegistrationServer.AddRegistrant].
func (s *Service) CheckRegistrant(ctx context.Context, req *nodepb.AddRegistrantRequest) error {
	if _, _, err := s.credentialOf(ctx, req); err != nil {
		return err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	for _, id := range req.GetSucceeds() {
		if _, err := s.c.Ledger.State().Registrant(id); errors.Is(err, registry.ErrNotFound) {
			return fmt.Errorf("registrant %s cannot succeed %.64q: %w", req.GetId(), id, registry.ErrUnknownRegistrant)
		}
	}
	_, change, err := s.entryFor(req)
	if err != nil || change == nil {
		return err
	}
	return s.CheckChange(ctx, change)
}
