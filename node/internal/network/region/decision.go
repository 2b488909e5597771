package region

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// described returns the description that a request names, unless its superior has replaced it.
func (s *Service) described(ctx context.Context, superior, id string) (*registrypb.Region, *facts, error) {
	if err := s.catchUp(ctx); err != nil {
		return nil, nil, err
	}
	f, err := s.read()
	if err != nil {
		return nil, nil, err
	}
	r, err := f.state.Region(superior)
	if err != nil {
		return nil, nil, err
	}
	if r.GetId() != id {
		return nil, nil, message.New("region.replaced", "centre", superior).Wrap(rpc.ErrState)
	}
	return r, f, nil
}

// approvable returns the description of a request, if this centre can approve it as its officers have read it.
func (s *Service) approvable(ctx context.Context, req *nodepb.ApproveRegionRequest) (*registrypb.Region, *facts, error) {
	if err := s.c.Cluster.CheckCA(ctx); err != nil {
		return nil, nil, err
	}
	r, f, err := s.described(ctx, req.GetSuperior(), req.GetId())
	if err != nil {
		return nil, nil, err
	}
	if !proto.Equal(r.GetPlan(), req.GetPlan()) {
		return nil, nil, message.New("region.replaced", "centre", r.GetSuperior()).Wrap(rpc.ErrState)
	}
	if state := f.stateOf(r); state != waits && state != approved {
		return nil, nil, message.New("region.ended", "centre", r.GetSuperior()).Wrap(rpc.ErrState)
	}
	return r, f, nil
}

func (s *Service) checkApproval(ctx context.Context, req *nodepb.ApproveRegionRequest) error {
	r, f, err := s.approvable(ctx, req)
	if err != nil {
		return err
	}
	missing, err := s.missingInvitations(r)
	if err != nil {
		return err
	}
	if f.stateOf(r) == approved && len(missing) == 0 {
		return &rpc.Stored{Reply: f.status(r)}
	}
	return nil
}

// Approve puts another centre's plan into force. Repeated after a failure, it registers the invitations that are missing.
func (s Server) Approve(ctx context.Context, req *nodepb.ApproveRegionRequest) (*nodepb.RegionStatus, error) {
	r, _, err := s.approvable(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := s.grant(ctx, r); err != nil {
		return nil, err
	}
	return s.statusOf(r.GetSuperior())
}

// grant registers the approval first, so that no token of a plan that was withdrawn meanwhile ever works.
func (s *Service) grant(ctx context.Context, r *registrypb.Region) error {
	if _, err := s.c.Ledger.State().RegionDivisions(r.GetPlan()); err != nil { // the table may have changed while it waited
		return err
	}
	if err := s.decide(ctx, r, false); err != nil {
		return err
	}

	missing, err := s.missingInvitations(r)
	if err != nil {
		return err
	}
	for _, x := range missing {
		if _, err := s.c.Cluster.InviteByHash(ctx, x.request, x.tokenSHA256); err != nil && !errors.Is(err, registry.ErrActiveMember) {
			return fmt.Errorf("invite %s: %w", x.request.GetCode(), err)
		}
	}
	return nil
}

type invitation struct {
	request     *nodepb.InviteRequest
	tokenSHA256 []byte
}

// missingInvitations returns those of a description that are not registered. It leaves out a centre that has joined by another one.
func (s *Service) missingInvitations(r *registrypb.Region) (missing []invitation, _ error) {
	f, err := s.read()
	if err != nil {
		return nil, err
	}

	for i, c := range registry.Invitees(r.GetPlan()) {
		hash := r.GetTokenSha256()[i]
		_, err := f.state.Invitation(hash)
		if err == nil || !f.isNew(c.GetCode()) {
			continue
		}
		if !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}

		missing = append(missing, invitation{tokenSHA256: hash, request: &nodepb.InviteRequest{
			Code: c.GetCode(), Name: c.GetName(), Parent: c.GetParent(), ParentName: c.GetParentName(), ValidSeconds: r.GetPlan().GetValidSeconds(),
		}})
	}
	return missing, nil
}

// Decline ends a plan that waits.
func (s Server) Decline(ctx context.Context, req *nodepb.DeclineRegionRequest) (*nodepb.RegionStatus, error) {
	if req.GetSuperior() != s.c.Centre {
		if err := s.c.Cluster.CheckCA(ctx); err != nil {
			return nil, err
		}
	}
	r, f, err := s.described(ctx, req.GetSuperior(), req.GetId())
	if err != nil {
		return nil, err
	}
	if f.stateOf(r) == approved {
		return nil, message.New("region.approved", "centre", r.GetSuperior()).Wrap(rpc.ErrState)
	}

	if err := s.decide(ctx, r, true); err != nil {
		return nil, err
	}
	return s.statusOf(r.GetSuperior())
}

func (s *Service) decide(ctx context.Context, r *registrypb.Region, decline bool) error {
	c := &registrypb.DecideRegion{Superior: r.GetSuperior(), Id: r.GetId(), By: s.c.Centre, Decline: decline}
	_, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_DecideRegion{DecideRegion: c}})
	return err
}
