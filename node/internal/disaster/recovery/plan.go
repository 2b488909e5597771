package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/papers/plan"
	"dengbei/registry/registrypb"
)

// RecoveryServer is what whoever rebuilds a centre needs beside its copies.
type RecoveryServer struct {
	nodepb.UnimplementedRecoveryServer
	*Service
}

// Plan answers from this replica: it is wanted when much is down.
func (s RecoveryServer) Plan(ctx context.Context, req *nodepb.RecoveryPlanRequest) (*nodepb.RecoveryPlanReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.planOf(ctx, cmp.Or(req.GetCentre(), s.cfg.Centre))
}

// Sheet returns the plan of a centre without its carriers, with the route that its recovery would take.
func (s *Service) Sheet(ctx context.Context, code string) (*plan.Plan, error) {
	p, err := plan.Of(s.ledger.State(), code)
	if err != nil {
		return nil, err
	}
	route, err := replacement.RouteFor(s.ledger.State(), []string{code})
	if err != nil {
		return nil, err
	}
	p.Recovery = plan.Recovery{FromSet: route.Way == replacement.WayFromSet, Forced: route.Forced(), Incomplete: route.Incomplete}
	if p.Recovery.Line, err = s.measuredLine(p); err != nil {
		return nil, err
	}
	if code != s.cfg.Centre {
		return p, nil
	}

	p.Recovery.Answer = s.recoverable(ctx)
	shares, err := s.Shares()
	p.Holders = nil // the registry names none while older builds are members
	for _, h := range shares.GetCentre().GetHolders() {
		p.Holders, p.Recovery.Accounts = append(p.Holders, h.GetName()), append(p.Recovery.Accounts, h.GetAccount())
	}
	return p, err
}

func (s *Service) planOf(ctx context.Context, code string) (*nodepb.RecoveryPlanReply, error) {
	p, err := s.Sheet(ctx, code)
	if err != nil {
		return nil, err
	}
	if p.Sealed = !keyring.SealedTo(s.ledger.State().Divisions(), s.cfg.Centre, code); !p.Sealed {
		all, err := s.offsite.CarriersOf(code)
		if err != nil {
			return nil, err
		}
		for _, e := range all.Entries() {
			if e.Sound() {
				p.Carriers = append(p.Carriers, plan.Carrier{Number: e.Number, Repository: e.Repository, Set: e.Set, Place: e.Place})
			}
		}
	}
	b, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("plan of centre %s: %w", code, err)
	}
	return &nodepb.RecoveryPlanReply{Plan: b}, nil
}

// ChangePlan replaces what people have added to this centre's plan.
func (s RecoveryServer) ChangePlan(ctx context.Context, req *nodepb.ChangePlanRequest) (*nodepb.RecoveryPlanReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.ledger.AwaitFounded(ctx); err != nil {
		return nil, err
	}
	_, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutPlan{PutPlan: &registrypb.Plan{
		Centre: s.cfg.Centre, Contacts: req.GetContacts(), Shares: req.GetShares(), Notes: req.GetNotes(),
	}}})
	if err != nil {
		return nil, err
	}
	return s.planOf(ctx, s.cfg.Centre)
}

// Escrowed returns the newest escrow bundle, so that it can lie on carriers.
func (s RecoveryServer) Escrowed(ctx context.Context, _ *nodepb.EscrowedRequest) (*nodepb.EscrowedReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	e, err := s.ledger.State().Escrow(s.cfg.Centre, 0)
	if errors.Is(err, registry.ErrNotFound) {
		return &nodepb.EscrowedReply{}, nil
	}
	return &nodepb.EscrowedReply{Bundle: e.GetBundle(), Number: e.GetNumber()}, err
}
