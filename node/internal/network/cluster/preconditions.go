package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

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

// The methods in this file refuse a request before a second officer is asked to approve it. They change nothing.

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Network_RotateKeys_FullMethodName:       nil,
		nodepb.Network_RotateCredential_FullMethodName: nil,
		nodepb.Network_RotateLogKey_FullMethodName:     func(ctx context.Context, _ proto.Message) error { return s.CheckLogKeyRotation(ctx) },
		nodepb.Network_RotateGossipKey_FullMethodName:  func(ctx context.Context, _ proto.Message) error { return s.CheckCA(ctx) },
		nodepb.Network_RotateCA_FullMethodName:         call.CheckOf(s.CheckCARotation),
		nodepb.Network_PutAgreement_FullMethodName:     call.CheckOf(s.CheckAgreement),
		nodepb.Network_AutoApprove_FullMethodName:      call.CheckOf(s.CheckAutoApproval),
		nodepb.Network_Invite_FullMethodName:           call.CheckOf(s.CheckInvitation),
		nodepb.Network_ChangeVote_FullMethodName:       call.CheckOf(s.CheckVote),
		nodepb.Divisions_Import_FullMethodName:         call.CheckOf(s.CheckImport),
		nodepb.Divisions_Consent_FullMethodName:        call.CheckOf(s.CheckConsent),
	}
}

// CheckAgreement checks a request for [NetworkServer.PutAgreement].
func (s *Service) CheckAgreement(ctx context.Context, req *nodepb.PutAgreementRequest) error {
	a := req.GetAgreement()
	if err := s.checkParty(ctx, a); err != nil {
		return err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	put := &registrypb.PutAgreement{Agreement: a, By: s.cfg.Centre}
	if err := s.ledger.Check(&registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: put}}); err != nil {
		return err
	}
	if a.GetOwner() == a.GetHolder() || a.GetUntilMillis() != 0 && a.GetUntilMillis() <= a.GetFromMillis() {
		return fmt.Errorf("agreement %s needs two different centres, and must end after it begins: %w", a.GetId(), registry.ErrMalformed)
	}
	state := s.ledger.State()
	known, err := state.Agreement(a.GetId())
	if err == nil { // only its approvals and its end can change
		same := proto.CloneOf(a)
		same.OwnerApprovedAtMillis, same.HolderApprovedAtMillis = known.GetOwnerApprovedAtMillis(), known.GetHolderApprovedAtMillis()
		if same.Ended = known.GetEnded(); !proto.Equal(same, known) || known.GetEnded() && !a.GetEnded() {
			return fmt.Errorf("agreement %s: %w", a.GetId(), registry.ErrAgreementExists)
		}
		return nil
	}
	if !errors.Is(err, registry.ErrNotFound) {
		return err
	}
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
	if valid := req.GetValidSeconds(); valid < 0 || valid > int64(longestInvitation/time.Second) {
		return fmt.Errorf("an invitation is valid for 1 second to %s: %w", longestInvitation, rpc.ErrInvalid)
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
