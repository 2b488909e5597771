package staffing

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// requireColleague refuses a call about the caller's own account, and any under full separation.
func (s *Server) requireColleague(ctx context.Context, name string) error {
	if name == rpc.CallerOf(ctx).Subject.Account {
		return message.New("account.own", "person", name).Wrap(rpc.ErrDenied)
	}
	return s.requireSmall(ctx)
}

// invited returns the account that a request asks for, unless that cannot be.
func (s *Server) invited(ctx context.Context, req *nodepb.InviteColleagueRequest) (a account.Assignment, err error) {
	if err := s.requireColleague(ctx, req.GetAccount()); err != nil {
		return a, err
	}
	person, there := s.cfg.Accounts.Get(req.GetAccount())
	switch {
	case req.GetAgain() && (len(req.GetRoles()) > 0 || req.GetFullName() != ""), !req.GetAgain() && strings.TrimSpace(req.GetFullName()) == "":
		err = message.New("staffing.name_and_roles").Wrap(rpc.ErrInvalid)
	case req.GetAgain():
		err = s.cfg.Accounts.CheckOpen(req.GetAccount())
	case there:
		err = message.New("staffing.taken", "value", req.GetAccount()).Wrap(account.ErrRule)
	default:
		person, err = person.WithRoles(rolesOf(req.GetRoles()))
	}
	if err != nil {
		return a, err
	}
	if err := s.checkDistinct(req.GetFullName(), ""); err != nil && !req.GetOtherPerson() {
		return a, err
	}
	a = account.Assignment{Name: req.GetAccount(), FullName: req.GetFullName(), Role: person.Role, Further: person.Further, Replace: there}
	if err := s.cfg.Accounts.Assignable(a); err != nil {
		return a, err
	}
	return a, s.CheckName(a.Name)
}

// checkDistinct refuses a full name that resembles that of an open account, other than the one that is leaving.
func (s *Server) checkDistinct(fullName, leaving string) error {
	for _, other := range s.cfg.Accounts.List() {
		if !other.Closed && other.Name != leaving && account.SimilarNames(other.FullName, fullName) {
			return message.New("staffing.similar", "person", other.Name).Wrap(account.ErrRule)
		}
	}
	return nil
}

// CheckName refuses an account that would have the name of a unit.
func (s *Server) CheckName(name string) error {
	switch _, err := s.cfg.Ledger.State().Unit(s.cfg.Centre + "/" + name); {
	case err == nil:
		return fmt.Errorf("%s is a unit, and who hands in decides nothing: give the officer another name: %w", name, account.ErrConflict)
	case !errors.Is(err, registry.ErrNotFound):
		return err
	}
	return nil
}

// ApprovalCode returns the code for whoever has approved an act, or nothing if the act is no invitation.
func (s *Server) ApprovalCode(act review.Act) (string, error) {
	if access.Full(act.Method) != nodepb.Staffing_Invite_FullMethodName {
		return "", nil
	}
	return s.cfg.Accounts.NewApprovalCode(act.By, act.About)
}

// Invite implements [nodepb.StaffingServer].
func (s *Server) Invite(ctx context.Context, req *nodepb.InviteColleagueRequest) (*nodepb.EnrolmentLink, error) {
	a, err := s.invited(ctx, req)
	if err != nil {
		return nil, err
	}
	return s.link(func(secret string, now time.Time) error {
		return s.cfg.Accounts.Invite(rpc.CallerOf(ctx).Subject.Account, a, secret, now)
	})
}

// Replace closes a colleague's account, and returns the link of her successor. The request's shares must have been checked.
func (s *Server) Replace(ctx context.Context, req *nodepb.EnrolSuccessorRequest, next account.FollowUp) (*nodepb.EnrolmentLink, error) {
	s.changing.Lock()
	defer s.changing.Unlock()

	if err := s.requireColleague(ctx, req.GetReplaced()); err != nil {
		return nil, err
	}
	if strings.TrimSpace(req.GetFullName()) == "" {
		return nil, message.New("staffing.name_and_roles").Wrap(rpc.ErrInvalid)
	}
	if _, taken := s.cfg.Accounts.Get(req.GetAccount()); taken {
		return nil, message.New("staffing.taken", "value", req.GetAccount()).Wrap(account.ErrRule)
	}
	if err := s.checkDistinct(req.GetFullName(), req.GetReplaced()); err != nil && !req.GetOtherPerson() {
		return nil, err
	}
	if err := s.CheckName(req.GetAccount()); err != nil {
		return nil, err
	}

	by := rpc.CallerOf(ctx).Subject.Account
	return s.link(func(secret string, now time.Time) error {
		r := account.Replacement{By: by, Replaced: req.GetReplaced(), Successor: req.GetAccount(), At: now, FollowUp: next}
		return s.cfg.Accounts.Replace(r, req.GetFullName(), secret)
	})
}

// Reset implements [nodepb.StaffingServer].
func (s *Server) Reset(ctx context.Context, req *nodepb.ResetFactorRequest) (*nodepb.EnrolmentLink, error) {
	if err := s.requireColleague(ctx, req.GetAccount()); err != nil {
		return nil, err
	}
	return s.link(func(secret string, now time.Time) error {
		return s.cfg.Accounts.OfferReset(req.GetAccount(), account.Factors(req.GetLost()), secret, now)
	})
}

func (s *Server) link(save func(secret string, now time.Time) error) (*nodepb.EnrolmentLink, error) {
	secret, now := account.NewLinkSecret(), time.Now()
	if err := save(secret, now); err != nil {
		return nil, err
	}
	return &nodepb.EnrolmentLink{Link: s.cfg.Link(secret), UntilMillis: now.Add(account.LinkValid).UnixMilli()}, nil
}

// Enrol implements [nodepb.StaffingServer].
func (s *Server) Enrol(ctx context.Context, req *nodepb.EnrolOfficerRequest) (*nodepb.EnrolOfficerReply, error) {
	return &nodepb.EnrolOfficerReply{}, s.cfg.Accounts.Enrol(account.Confirmation{
		Account: req.GetAccount(), Secret: req.GetSecret(), Proof: req.GetProof(), NewPassword: req.GetNewPassword(),
		Seed: req.GetCodeSeed(), Code: req.GetCode(), From: identity.Address(rpc.AddressOf(ctx)),
	}, time.Now())
}
