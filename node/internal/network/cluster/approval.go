package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// AutoApprove signs a policy with the authority's key and puts it in force from the next submission on.
func (s NetworkServer) AutoApprove(ctx context.Context, req *nodepb.AutoApproveRequest) (*nodepb.AutoApproveReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	a := approval.Policy{
		Name: req.GetName(), Registrant: req.GetRegistrant(), Results: req.GetResults(), ExceptBatch: req.GetExceptBatch(),
		ValidUntil: time.Now().Add(call.Seconds(req.GetValidSeconds())).Truncate(time.Second),
	}
	return &nodepb.AutoApproveReply{Authority: s.cfg.Centre, UntilMillis: a.ValidUntil.UnixMilli()}, s.SignApproval(a)
}

// SignApproval signs an auto-approval policy and puts it in force.
func (s *Service) SignApproval(a approval.Policy) error {
	if err := checkPolicy(a); err != nil {
		return err
	}
	s.rotateMu.Lock() // which signs the policy before anew
	defer s.rotateMu.Unlock()
	now, err := s.keys.Signing()
	if err != nil {
		return fmt.Errorf("auto-approval policy: %w", err)
	}
	a.Authority, a.ValidUntil = s.cfg.Centre, a.ValidUntil.UTC()
	return approval.Put(s.cfg, now, a)
}

// DuePolicy reminds of an auto-approval policy that ends before horizon.
func (s *Service) DuePolicy(_, horizon time.Time) ([]*nodepb.DueItem, error) {
	keys, err := s.keys.Deciding()
	if err != nil {
		return nil, err
	}
	policy, err := approval.Load(s.cfg, keys...)
	if err != nil || policy == nil || policy.ValidUntil.After(horizon) {
		return nil, err
	}
	return []*nodepb.DueItem{call.Remind(&nodepb.DueItem{Kind: "policy", Subject: policy.Name, UntilMillis: policy.ValidUntil.UnixMilli()},
		message.New("due.policy"))}, nil
}

func checkPolicy(a approval.Policy) error {
	if a.Name == "" || slices.ContainsFunc(a.Results, func(r string) bool { return r != "PASS" && r != "MANUAL" && r != "WARN" }) {
		return fmt.Errorf("an auto-approval policy has a name, and accepts no other results than PASS, MANUAL and WARN: %w", rpc.ErrInvalid)
	}
	return nil
}
