package cluster

import (
	"context"
	"fmt"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// maxAccepted is about as many agreements as fit a review.
const maxAccepted = 256

// AcceptAgreements approves several proposals for this centre. After a failure on the way, the same request completes them.
func (s NetworkServer) AcceptAgreements(ctx context.Context, req *nodepb.AcceptAgreementsRequest) (*nodepb.AgreementsReply, error) {
	if _, err := s.acceptable(ctx, req); err != nil {
		return nil, err
	}
	now, err := s.putAgreements(ctx, req.GetAgreements())
	if err != nil {
		return nil, err
	}
	return &nodepb.AgreementsReply{Agreements: now}, nil
}

// CheckAcceptance checks a request for [NetworkServer.AcceptAgreements].
func (s *Service) CheckAcceptance(ctx context.Context, req *nodepb.AcceptAgreementsRequest) error {
	known, err := s.acceptable(ctx, req)
	if err == nil && s.hasSaid(req.GetAgreements(), known) {
		return &rpc.Stored{Reply: &nodepb.AgreementsReply{Agreements: known}}
	}
	return err
}

// acceptable returns the registered agreements of a request. It refuses whatever would propose, end or amend one.
func (s *Service) acceptable(ctx context.Context, req *nodepb.AcceptAgreementsRequest) ([]*registrypb.Agreement, error) {
	all := req.GetAgreements()
	if len(all) == 0 || len(all) > maxAccepted {
		return nil, fmt.Errorf("%d agreements, want 1 to %d: %w", len(all), maxAccepted, rpc.ErrInvalid)
	}

	known, err := s.checkAgreements(ctx, all)
	if err != nil {
		return nil, err
	}
	for i, a := range all {
		if known[i] == nil {
			return nil, fmt.Errorf("agreement %s: %w", a.GetId(), registry.ErrNotFound)
		}
		if a.GetEnded() || a.GetAmends() != "" {
			return nil, fmt.Errorf("agreement %s ends or amends one, and needs a review of its own: %w", a.GetId(), rpc.ErrInvalid)
		}
	}
	return known, nil
}
