package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// DueAgreements are proposals that wait for this centre, and agreements that end and leave their class without that holder.
func (s *Service) DueAgreements(now, horizon time.Time) ([]*nodepb.DueItem, error) {
	all, err := s.ledger.State().Agreements("", "")
	if err != nil {
		return nil, err
	}
	var items []*nodepb.DueItem
	for _, a := range all {
		proposed := max(a.GetOwnerApprovedAtMillis(), a.GetHolderApprovedAtMillis())
		until := a.GetUntilMillis()
		goesOn := func(b *registrypb.Agreement) bool {
			same := registry.Covers(b, a.GetClass()) || a.GetByMedia() != nil && registry.Ships(b, a.GetClass())
			return b.GetOwner() == a.GetOwner() && b.GetHolder() == a.GetHolder() && same && registry.InForce(b, until)
		}
		partner := a.GetOwner()
		if partner == s.cfg.Centre {
			partner = a.GetHolder()
		}
		switch {
		case a.GetOwner() != s.cfg.Centre && a.GetHolder() != s.cfg.Centre, a.GetEnded():
		case registry.WaitsFor(a, s.cfg.Centre):
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "agreement", Subject: a.GetId(), Target: partner, SinceMillis: proposed},
				message.New("due.agreement_proposed", "holder", a.GetHolder(), "owner", a.GetOwner())))
		case until != 0 && registry.InForce(a, now.UnixMilli()) && until < horizon.UnixMilli() && !slices.ContainsFunc(all, goesOn):
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "agreement", Subject: a.GetId(), Target: partner, UntilMillis: until},
				message.New("due.agreement_ending", "holder", a.GetHolder(), "owner", a.GetOwner())))
		}
	}
	return items, nil
}

// PutAgreement proposes or approves an agreement between two centres, or ends it, for the one whose node this is.
func (s NetworkServer) PutAgreement(ctx context.Context, req *nodepb.PutAgreementRequest) (*nodepb.PutAgreementReply, error) {
	if err := s.checkParty(ctx, req.GetAgreement()); err != nil {
		return nil, err
	}
	if err := s.ledger.AwaitFounded(ctx); err != nil {
		return nil, err
	}
	directions, err := directionsOf(req)
	if err != nil {
		return nil, err
	}
	now, err := s.putAgreements(ctx, directions)
	if err != nil {
		return nil, err
	}
	return agreementReply(now), nil
}

// directionsOf returns the agreement of a request, and the opposite one if it is mutual.
func directionsOf(req *nodepb.PutAgreementRequest) ([]*registrypb.Agreement, error) {
	a := req.GetAgreement()
	if !req.GetMutual() {
		return []*registrypb.Agreement{a}, nil
	}
	if a.GetByMedia() != nil || a.GetAmends() != "" {
		return nil, fmt.Errorf("a mutual agreement is between two members, and amends none: %w", rpc.ErrInvalid)
	}
	return []*registrypb.Agreement{a, registry.Opposite(a)}, nil
}

func agreementReply(directions []*registrypb.Agreement) *nodepb.PutAgreementReply {
	reply := &nodepb.PutAgreementReply{Agreement: directions[0]}
	if len(directions) > 1 {
		reply.Opposite = directions[1]
	}
	return reply
}

// putAgreements says each in this centre's name, and returns them as they stand then. After a failure between two, the same request
// completes them.
func (s *Service) putAgreements(ctx context.Context, all []*registrypb.Agreement) (now []*registrypb.Agreement, _ error) {
	for _, a := range all {
		put := &registrypb.PutAgreement{Agreement: a, By: s.cfg.Centre}
		if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: put}}); err != nil {
			return nil, err
		}
		stands, err := s.ledger.State().Agreement(a.GetId())
		if err != nil {
			return nil, err
		}
		now = append(now, stands)
	}
	return now, nil
}

// hasSaid reports whether this centre has proposed, approved or ended all of some agreements as asked. known has each as it is
// registered, or nil.
func (s *Service) hasSaid(asked, known []*registrypb.Agreement) bool {
	for i, a := range asked {
		if known[i] == nil || known[i].GetEnded() != a.GetEnded() || registry.WaitsFor(known[i], s.cfg.Centre) {
			return false
		}
	}
	return true
}

// Agreements lists the agreements that this centre is a party to.
func (s NetworkServer) Agreements(ctx context.Context, req *nodepb.AgreementsRequest) (*nodepb.AgreementsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.ledger.Await(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	reply := &nodepb.AgreementsReply{}
	for _, as := range [][2]string{{s.cfg.Centre, ""}, {"", s.cfg.Centre}} {
		found, err := s.ledger.State().Agreements(as[0], as[1])
		if err != nil {
			return nil, err
		}
		reply.Agreements = append(reply.Agreements, found...)
	}
	return reply, nil
}

// checkParty refuses an agreement to which this centre is no party.
func (s *Service) checkParty(ctx context.Context, a *registrypb.Agreement) error {
	if a == nil {
		return fmt.Errorf("no agreement in the request: %w", rpc.ErrInvalid)
	}
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	if centre := s.cfg.Centre; a.GetOwner() != centre && a.GetHolder() != centre {
		return fmt.Errorf("an agreement between %s and %s is registered at one of them, this is %s: %w", a.GetOwner(), a.GetHolder(), centre, rpc.ErrElsewhere)
	}
	return nil
}
