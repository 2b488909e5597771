// Package staffing serves the gRPC service Staffing (人员配置): it changes a centre's staffing and, in a small archive, people's roles, and
// gives out the links with which colleagues enrol. It refuses a change that would leave a procedure without two people to finish it.
package staffing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Config is what the service depends on.
type Config struct {
	Centre   string
	Accounts *account.Store
	Ledger   *ledger.Ledger
	Link     func(secret string) string // the address of an enrolment link

	Auditor, StandIn func() string // the officers of a superior centre who are appointed, or nothing
}

// Server answers the calls of the Staffing service. It is safe for concurrent use.
type Server struct {
	nodepb.UnimplementedStaffingServer
	cfg Config

	changing sync.Mutex // held from the check of a change until it is on disk
}

// New returns the service.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// Preconditions returns the checks of the methods that need two officers.
func (s *Server) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Staffing_Change_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.ChangeStaffingRequest) error {
			if req.GetStaffing() == string(s.cfg.Accounts.Staffing()) {
				return s.unchanged(ctx)
			}
			return s.checkChange(ctx, req)
		}),
		nodepb.Staffing_SetRoles_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.SetRolesRequest) error {
			var asked account.Account
			if err := s.setRoles(ctx, req, func(a account.Account) error { asked = a; return nil }); err != nil {
				return err
			}
			if now, _ := s.cfg.Accounts.Get(req.GetPerson()); slices.Equal(now.Roles(), asked.Roles()) {
				return s.unchanged(ctx)
			}
			return nil
		}),
		nodepb.Staffing_Invite_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.InviteColleagueRequest) error {
			_, err := s.invited(ctx, req)
			return err
		}),
	}
}

// unchanged answers a request that has nothing left to do, without a review.
func (s *Server) unchanged(ctx context.Context) error {
	reply, err := s.Show(ctx, nil)
	if err != nil {
		return err
	}
	return &rpc.Stored{Reply: reply}
}

func (s *Server) requireSmall(ctx context.Context) error {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	if s.cfg.Accounts.Staffing() != account.Small {
		return message.New("staffing.only_small").Wrap(rpc.ErrState)
	}
	return nil
}

// Show implements [nodepb.StaffingServer].
func (s *Server) Show(ctx context.Context, _ *nodepb.ShowStaffingRequest) (*nodepb.StaffingReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	reply := &nodepb.StaffingReply{Staffing: string(s.cfg.Accounts.Staffing())}
	if all := s.cfg.Accounts.List(); reply.GetStaffing() == string(account.Small) {
		if reply.Lacking = lacking(all); len(able(all)) > 1 && !s.audited(able(all)) {
			reply.Lacking = append(reply.Lacking, &nodepb.LackingRole{Account: able(all)[0].Name, Role: string(identity.Auditor)})
		}
		reply.SeveralRoles, reply.UnfilledRoles = separation(all)
	}
	return reply, nil
}

// audited reports whether one of the people, or an officer of the superior, is the auditor.
func (s *Server) audited(people []account.Account) bool {
	return s.cfg.Auditor() != "" || holder(people, []identity.Role{identity.Auditor}, -1) >= 0
}

func (s *Server) checkChange(ctx context.Context, req *nodepb.ChangeStaffingRequest) error {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	several, unfilled := separation(s.cfg.Accounts.List())
	switch to := account.Staffing(req.GetStaffing()); {
	case to != account.Small && to != account.Separate:
		return fmt.Errorf("staffing %.32q: want %s or %s: %w", to, account.Separate, account.Small, rpc.ErrInvalid)
	case to == s.cfg.Accounts.Staffing():
		return message.New("staffing.unchanged").Wrap(rpc.ErrState)
	case to == account.Separate && len(several) > 0:
		return message.New("staffing.several_roles", "person", several[0]).Wrap(rpc.ErrState)
	case to == account.Separate && len(unfilled) > 0:
		return message.New("staffing.unfilled", "roles", strings.Join(unfilled, ", ")).Wrap(rpc.ErrState)
	}
	return nil
}

// Change implements [nodepb.StaffingServer].
func (s *Server) Change(ctx context.Context, req *nodepb.ChangeStaffingRequest) (*nodepb.StaffingReply, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkChange(ctx, req); err != nil {
		return nil, err
	}
	if err := s.cfg.Accounts.SetStaffing(account.Staffing(req.GetStaffing())); err != nil {
		return nil, err
	}
	return s.Show(ctx, nil)
}

// SetRoles implements [nodepb.StaffingServer].
func (s *Server) SetRoles(ctx context.Context, req *nodepb.SetRolesRequest) (*nodepb.StaffingReply, error) {
	if err := s.setRoles(ctx, req, func(a account.Account) error { return s.cfg.Accounts.SetRoles(a.Name, a.Roles()) }); err != nil {
		return nil, err
	}
	return s.Show(ctx, nil)
}

func (s *Server) setRoles(ctx context.Context, req *nodepb.SetRolesRequest, save func(account.Account) error) error {
	if err := s.requireSmall(ctx); err != nil {
		return err
	}
	if err := s.cfg.Accounts.CheckOpen(req.GetPerson()); err != nil {
		return err
	}
	a, _ := s.cfg.Accounts.Get(req.GetPerson())
	a, err := a.WithRoles(rolesOf(req.GetRoles()))
	if err != nil {
		return err
	}
	return s.KeepTwo(a.Name, func(x *account.Account) { *x = a }, func() error { return save(a) })
}

func rolesOf(names []string) (roles []identity.Role) {
	for _, name := range names {
		roles = append(roles, identity.Role(name))
	}
	return roles
}

// KeepTwo calls save, unless a small archive would lose a procedure, or its auditor, once change is made to an account.
// The last step towards full separation is exempt. The error matches [account.ErrConflict], and says what would be lacking.
func (s *Server) KeepTwo(name string, change func(*account.Account), save func() error) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	all := s.cfg.Accounts.List()
	i := slices.IndexFunc(all, func(a account.Account) bool { return a.Name == name })
	if i < 0 || s.cfg.Accounts.Staffing() != account.Small {
		return save()
	}
	before := able(all)
	change(&all[i])
	after := able(all)
	if several, unfilled := separation(all); len(several)+len(unfilled) == 0 { // which may do without a second registrar for a time
		return save()
	}
	if !slices.ContainsFunc(procedures(), func(p procedure) bool { return p.possible(before) && !p.possible(after) }) {
		if s.audited(before) && !s.audited(after) {
			return message.New("account.last_of_role", "person", name, "roles", string(identity.Auditor)).Wrap(account.ErrConflict)
		}
		return save()
	}
	if l := lacking(all)[0]; l.GetAccount() != "" {
		return message.New("staffing.would_lack", "person", l.GetAccount(), "roles", l.GetRole()).Wrap(account.ErrConflict)
	}
	return message.New("staffing.would_be_alone").Wrap(account.ErrConflict)
}

// CloseAccount ends an account for good. Only a stand-in's approval lets a small archive close one that it needs: its holder has left.
func (s *Server) CloseAccount(ctx context.Context, name string) error {
	save := func() error { return s.cfg.Accounts.CloseAccount(name) }
	if strings.Contains(call.Approver(ctx), "@") {
		return save()
	}
	return s.KeepTwo(name, closeIt, save)
}

// CheckClose returns why [Server.CloseAccount] would fail whoever approves.
func (s *Server) CheckClose(name string) error {
	check := func() error { return s.cfg.Accounts.CheckClose(name) }
	if s.cfg.StandIn() != "" {
		return check()
	}
	return s.KeepTwo(name, closeIt, check)
}

func closeIt(a *account.Account) { a.Closed = true }
