package rollback

import (
	"context"
	"fmt"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// RuleOut implements [nodepb.RollbacksServer]. It ends neither a stop nor a restriction that waits for its release.
func (s Server) RuleOut(ctx context.Context, _ *nodepb.RuleOutRollbackRequest) (*nodepb.RollbackReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.cfg.Witnessing.Stopped(); err != nil {
		return nil, err
	}

	s.cfg.Witnessing.RuleOutRollback()
	return s.Show(ctx, nil)
}

// Due says why this server gives nothing out, if it has diverged or waits for a member.
func (s *Service) Due() []*nodepb.DueItem {
	why := s.cfg.Witnessing.Withholds()
	if why == nil {
		return nil
	}
	return []*nodepb.DueItem{call.Remind(&nodepb.DueItem{Kind: "withheld", Subject: s.cfg.Centre}, why)}
}

// Withholds returns why this server gives nothing out for fear of a rollback or of a wrong registry, or nil.
func (s *Service) Withholds() error {
	if err := s.cfg.Witnessing.Withholds(); err != nil { // first, since it stops purges too
		return err
	}
	if s.cfg.Store.Restricted() {
		return fmt.Errorf("centre %s: %w", s.cfg.Centre, rpc.ErrRolledBack)
	}
	return nil
}
