package replacement

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	codeValidity   = 30 * 24 * time.Hour // a new server may have to be bought first
	maxReasonBytes = 600
)

// LostCentresServer answers the officers of this centre.
type LostCentresServer struct {
	nodepb.UnimplementedLostCentresServer
	*Service
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.LostCentres_Declare_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.DeclareLostRequest) error {
			_, err := s.examine(ctx, req)
			return err
		}),
		nodepb.LostCentres_Withdraw_FullMethodName: call.CheckOf(func(_ context.Context, req *nodepb.WithdrawLostRequest) error {
			return s.withdraw(new(s.c.Store.current()), req.GetCode())
		}),
	}
}

// Declare implements [nodepb.LostCentresServer].
func (s LostCentresServer) Declare(ctx context.Context, req *nodepb.DeclareLostRequest) (*nodepb.DeclareLostReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	s.working.Lock()
	defer s.working.Unlock()

	d, err := s.examine(ctx, req)
	if err != nil {
		return nil, err
	}
	token, err := s.c.Cluster.NewToken(d.Code, s.c.Credential.Load().CA)
	if err != nil {
		return nil, err
	}

	d.By, d.Token, d.Expires = call.AccountOf(rpc.CallerOf(ctx).Subject), token.String(), time.Now().Add(codeValidity)
	s.failure.Store(nil)
	return &nodepb.DeclareLostReply{}, s.c.Store.declare(d)
}

// examine works out the way for a request, or says why it cannot be declared here. It changes nothing.
func (s *Service) examine(ctx context.Context, req *nodepb.DeclareLostRequest) (*declaration, error) {
	reason := strings.TrimSpace(req.GetReason())
	if reason == "" || len(reason) > maxReasonBytes || strings.ContainsFunc(reason, unicode.IsControl) {
		return nil, message.New("loss.reason").Wrap(rpc.ErrInvalid)
	}
	if d := s.c.Store.current().Declaration; d != nil && d.Pending != nil {
		return nil, message.New("loss.not_ready").Wrap(rpc.ErrState)
	}

	others, err := s.otherCentres()
	if err != nil {
		return nil, err
	}
	lost := append([]string{req.GetCode()}, req.GetAlsoLost()...)
	for _, code := range lost {
		if others[code] == nil {
			return nil, message.New("loss.no_member", "centre", fmt.Sprintf("%.12s", code)).Wrap(rpc.ErrInvalid)
		}
	}

	voters, err := s.voters()
	if err != nil {
		return nil, err
	}
	route, err := routeWith(s.c.Ledger.State(), lost, voters)
	if err != nil {
		return nil, err
	}
	if err := s.checkRoute(ctx, route, voters); err != nil {
		return nil, err
	}

	return &declaration{
		Code: req.GetCode(), Lost: serverIDs(route.Lost), Reason: reason, Way: route.Way, Incomplete: route.Incomplete,
		Voter: others[req.GetCode()].GetVoter() && others[req.GetCode()].GetRemovedBy() == "",
	}, nil
}

// checkRoute compares a route with who answers now.
func (s *Service) checkRoute(ctx context.Context, route Route, voters []string) error {
	lost, survivors := serverIDs(route.Lost), serverIDs(route.Survivors)
	alive := s.answering(ctx, slices.Concat(lost, survivors))
	if wrong := without(alive, survivors); len(wrong) > 0 {
		return errAnswers(codeOf(wrong[0]))
	}

	holder := registry.MemberID(route.CAHolder)
	for _, id := range without(survivors, slices.Concat(alive, meetAtNewMachine(route))) {
		if route.Forced() || id == holder || slices.Contains(voters, id) && !isMajority(alive, voters) {
			return errSilent(codeOf(id))
		}
	}

	if route.Way != WayInvite {
		if err := s.checkPrograms(ctx, alive); err != nil {
			return err
		}
	}

	switch {
	case !route.NeedsCAShares() && holder != s.c.ServerID:
		return message.New("loss.elsewhere", "centre", codeOf(holder)).Wrap(rpc.ErrState)
	case route.Way == WayJoin && slices.Contains(outgoingOnly(route.Survivors), s.c.ServerID): // the new machine could not call it
		return message.New("loss.at_voter").Wrap(rpc.ErrState)
	case route.Way == WayContinue && s.c.Diverged():
		return message.New("loss.diverged").Wrap(rpc.ErrState)
	case route.Forced():
		// Without a quorum this replica may lack a bundle, so the recovery itself finds out.
		return nil
	}
	return route.Obstacle(s.c.Ledger.State())
}

// otherCentres returns the newest member of every other centre that can be recovered, by code. A removed centre can if it has
// repositories: only its own node can purge or destroy their records, or hand them to a successor.
func (s *Service) otherCentres() (map[string]*registrypb.Member, error) {
	state := s.c.Ledger.State()
	all, err := state.AllMembers()
	if err != nil {
		return nil, err
	}

	newest := map[string]*registrypb.Member{}
	for _, m := range all { // by code and serial
		newest[m.GetCode()] = m
	}
	maps.DeleteFunc(newest, func(code string, _ *registrypb.Member) bool {
		return code == s.c.Node.Centre || state.CentreOf(code) != code
	})

	for code, m := range newest {
		if m.GetRemovedBy() == "" {
			continue
		}
		if repositories, err := state.Repositories(code); err != nil {
			return nil, err
		} else if len(repositories) == 0 {
			delete(newest, code)
		}
	}
	return newest, nil
}

// Withdraw implements [nodepb.LostCentresServer].
func (s LostCentresServer) Withdraw(ctx context.Context, req *nodepb.WithdrawLostRequest) (*nodepb.DeclareLostReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	s.working.Lock()
	defer s.working.Unlock()
	return &nodepb.DeclareLostReply{}, s.c.Store.change(func(x *stored) error { return s.withdraw(x, req.GetCode()) })
}

// withdraw removes from x what belongs to the recovery of a centre.
func (s *Service) withdraw(x *stored, code string) error {
	before := *x
	d := x.Declaration
	if d != nil && d.Code == code && s.isWithdrawable(d) {
		x.Declaration = nil
	}

	// A commitment to this centre's own continuation ends only together with its declaration.
	successor := x.Commitment.GetSuccessor()
	if successor == s.c.ServerID && x.Declaration == nil || successor != s.c.ServerID && codeOf(successor) == code {
		x.Commitment = nil
	}

	if *x == before {
		return message.New("loss.nothing_to_withdraw").Wrap(rpc.ErrState)
	}
	return nil
}

// isWithdrawable reports whether this centre has put nothing of a declaration into the log.
func (s *Service) isWithdrawable(d *declaration) bool {
	return d.Way.needsCAShares() || d.Pending == nil && !d.Continued && !s.isReady(d)
}

// Show implements [nodepb.LostCentresServer].
func (s LostCentresServer) Show(ctx context.Context, req *nodepb.ShowLostCentresRequest) (*nodepb.LostCentresReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}

	reply := &nodepb.LostCentresReply{CommittedTo: codeOf(s.c.Store.Commitment().GetSuccessor())}
	if d := s.c.Store.current().Declaration; d != nil {
		reply.Declared = s.describe(ctx, d)
	}
	if reply.GetDeclared() != nil && !req.GetCentres() {
		return reply, nil
	}

	var err error
	reply.Centres, err = s.contacts(ctx)
	return reply, err
}

func (s *Service) describe(ctx context.Context, d *declaration) *nodepb.DeclaredLoss {
	v := &nodepb.DeclaredLoss{
		Code: d.Code, Lost: d.Lost, Way: string(d.Way), Incomplete: d.Incomplete, Ready: s.isReady(d), By: d.By,
		ExpiresAtMillis: d.Expires.UnixMilli(), CaCentre: codeOf(s.c.Cluster.CAHolder()), Withdrawable: s.isWithdrawable(d),
	}
	if v.GetReady() && d.By == call.AccountOf(rpc.CallerOf(ctx).Subject) {
		v.RecoveryCode = d.Token
	}
	if failure := s.failure.Load(); failure != nil {
		v.WaitsFor = *failure
	}
	return v
}

func (s *Service) contacts(ctx context.Context) (all []*nodepb.CentreContact, _ error) {
	others, err := s.otherCentres()
	if err != nil {
		return nil, err
	}
	active, err := s.survivors(nil)
	if err != nil {
		return nil, err
	}

	at := s.positions(ctx, active)
	for _, code := range slices.Sorted(maps.Keys(others)) {
		id := registry.MemberID(others[code])
		answer, asked := at[id]
		all = append(all, &nodepb.CentreContact{Code: code, Answers: asked && answered(answer.Err), Revoked: !asked, HasCa: id == s.c.Cluster.CAHolder()})
	}
	return all, nil
}
