package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// The methods in this file refuse a request before a second officer is asked to approve it, or answer one that has nothing left to do.
// They change nothing.

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Network_RotateKeys_FullMethodName:       nil,
		nodepb.Network_RotateCredential_FullMethodName: nil,
		nodepb.Network_RotateLogKey_FullMethodName:     func(ctx context.Context, _ proto.Message) error { return s.CheckLogKeyRotation(ctx) },
		nodepb.Network_RotateGossipKey_FullMethodName:  func(ctx context.Context, _ proto.Message) error { return s.CheckCA(ctx) },
		nodepb.Network_RotateCA_FullMethodName:         call.CheckOf(s.CheckCARotation),
		nodepb.Network_PutAgreement_FullMethodName:     call.CheckOf(s.CheckAgreement),
		nodepb.Network_AcceptAgreements_FullMethodName: call.CheckOf(s.CheckAcceptance),
		nodepb.Network_AutoApprove_FullMethodName:      call.CheckOf(s.CheckAutoApproval),
		nodepb.Network_Invite_FullMethodName:           call.CheckOf(s.CheckInvitation),
		nodepb.Network_ChangeVote_FullMethodName:       call.CheckOf(s.CheckVote),
		nodepb.Divisions_Import_FullMethodName:         call.CheckOf(s.CheckImport),
		nodepb.Divisions_Consent_FullMethodName:        call.CheckOf(s.CheckConsent),
	}
}

// CheckAgreement checks a request for [NetworkServer.PutAgreement].
func (s *Service) CheckAgreement(ctx context.Context, req *nodepb.PutAgreementRequest) error {
	directions, err := directionsOf(req)
	if err != nil {
		return err
	}
	known, err := s.checkAgreements(ctx, directions)
	if err == nil && s.hasSaid(directions, known) {
		return &rpc.Stored{Reply: agreementReply(known)}
	}
	return err
}

// checkAgreements refuses what this centre cannot say of some agreements. It returns each as it is registered, or nil.
func (s *Service) checkAgreements(ctx context.Context, all []*registrypb.Agreement) (known []*registrypb.Agreement, _ error) {
	for _, a := range all {
		if err := s.checkParty(ctx, a); err != nil {
			return nil, err
		}
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}

	for _, a := range all {
		put := &registrypb.PutAgreement{Agreement: a, By: s.cfg.Centre}
		if err := s.ledger.Check(&registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: put}}); err != nil {
			return nil, err
		}
		if a.GetOwner() == a.GetHolder() || a.GetUntilMillis() != 0 && a.GetUntilMillis() <= a.GetFromMillis() {
			return nil, fmt.Errorf("agreement %s needs two different centres, and must end after it begins: %w", a.GetId(), registry.ErrMalformed)
		}

		registered, err := s.ledger.State().Agreement(a.GetId())
		switch {
		case err == nil:
			err = checkAnswer(registered, a)
		case errors.Is(err, registry.ErrNotFound):
			registered, err = nil, s.checkProposal(a)
		}
		if err != nil {
			return nil, err
		}
		known = append(known, registered)
	}
	return known, nil
}

// checkAnswer refuses to change anything of a registered agreement but its approvals and its end.
func checkAnswer(known, a *registrypb.Agreement) error {
	same := proto.CloneOf(a)
	same.OwnerApprovedAtMillis, same.HolderApprovedAtMillis = known.GetOwnerApprovedAtMillis(), known.GetHolderApprovedAtMillis()
	if same.Ended = known.GetEnded(); !proto.Equal(same, known) || known.GetEnded() && !a.GetEnded() {
		return fmt.Errorf("agreement %s: %w", a.GetId(), registry.ErrAgreementExists)
	}
	return nil
}

// checkProposal checks an agreement that is not registered yet.
func (s *Service) checkProposal(a *registrypb.Agreement) error {
	state := s.ledger.State()
	if old, _ := state.Agreement(a.GetAmends()); a.GetAmends() != "" && (old.GetOwner() != a.GetOwner() || old.GetHolder() != a.GetHolder()) {
		return fmt.Errorf("agreement %s amends %.64q, which is no agreement between the same centres: %w", a.GetId(), a.GetAmends(), registry.ErrMalformed)
	}
	if a.GetByMedia() != nil {
		return nil
	}
	members, err := state.AllMembers() // one that was lost may be a party
	if err != nil {
		return err
	}
	for _, code := range []string{a.GetOwner(), a.GetHolder()} {
		if !slices.ContainsFunc(members, func(m *registrypb.Member) bool { return m.GetCode() == code }) {
			return fmt.Errorf("agreement %s: %w: %w", a.GetId(), message.New("about.centre", "centre", code), registry.ErrNotMember)
		}
	}
	return nil
}

// CheckAutoApproval checks a request for [NetworkServer.AutoApprove].
func (s *Service) CheckAutoApproval(_ context.Context, req *nodepb.AutoApproveRequest) error {
	return checkPolicy(approval.Policy{Name: req.GetName(), Results: req.GetResults()})
}

// CheckInvitation checks a request for [NetworkServer.Invite].
func (s *Service) CheckInvitation(ctx context.Context, req *nodepb.InviteRequest) error {
	if _, err := s.invitedDivisions(req); err != nil {
		return err
	}
	if err := s.CheckCA(ctx); err != nil {
		return err
	}
	if err := CheckValidity(req.GetValidSeconds()); err != nil {
		return err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	switch active, err := s.ledger.State().Member(req.GetCode()); {
	case errors.Is(err, registry.ErrNotFound):
		return nil
	case err != nil:
		return err
	case !req.GetReplace():
		return message.New("about.centre", "centre", req.GetCode()).Wrap(registry.ErrActiveMember)
	case registry.MemberID(active) != s.serverID && answered(s.greet(ctx, registry.MemberID(active))):
		return s.gone(ctx, active)
	}
	return nil
}

// CheckVote checks a request for [NetworkServer.ChangeVote].
func (s *Service) CheckVote(ctx context.Context, req *nodepb.ChangeVoteRequest) error {
	m, done, err := s.order(ctx, req.GetCode())
	if err != nil {
		return err
	}
	defer done()
	if m.GetVoter() == req.GetVoter() {
		status, err := s.memberStatus(m)
		if err != nil {
			return err
		}
		return &rpc.Stored{Reply: status[0]}
	}
	c, err := s.voteCommand(ctx, m, req.GetVoter())
	if err != nil {
		return err
	}
	return s.ledger.Check(c)
}

// CheckCA refuses at a centre that does not hold the network's CA.
func (s *Service) CheckCA(ctx context.Context) error {
	_, err := s.CA(ctx)
	return err
}

// CheckCARotation checks a request for [NetworkServer.RotateCA].
func (s *Service) CheckCARotation(ctx context.Context, req *nodepb.RotateCARequest) error {
	if _, err := s.heldCA(ctx); err != nil {
		return err
	}
	next, err := identity.LoadNextCA(datadir.CA.Path(s.cfg))
	if err != nil {
		return fmt.Errorf("the CA has no successor, make one first: %w: %w", rpc.ErrInvalid, err)
	}
	if want := fmt.Sprintf("%x", next.Fingerprint()); req.GetFingerprint() != want {
		return fmt.Errorf("the successor is %s, copy that: %w", want, rpc.ErrInvalid)
	}
	return nil
}

// CheckLogKeyRotation checks a request for [NetworkServer.RotateLogKey].
func (s *Service) CheckLogKeyRotation(ctx context.Context) error {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if m, err := s.ledger.State().MemberByServerID(s.serverID); err != nil || !m.GetVoter() {
		return fmt.Errorf("centre %s is no voter, and has no key of the log: %w", s.cfg.Centre, errors.Join(rpc.ErrElsewhere, err))
	}
	return nil
}
