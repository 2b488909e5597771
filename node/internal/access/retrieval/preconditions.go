package retrieval

import (
	"context"
	"fmt"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Uses_Restore_FullMethodName: call.CheckOf(s.CheckRestore),
		nodepb.Items_Get_FullMethodName:    call.CheckOf(s.CheckItems),
	}
}

// CheckRestore refuses a request for [UsesServer.Restore] before a second officer is asked to approve it.
func (s *Service) CheckRestore(ctx context.Context, req *nodepb.RestoreRequest) error {
	g, err := s.grant(ctx, req)
	if err != nil {
		return err
	}
	found, err := s.selected(ctx, g, s.ledger.State().Size())
	if err == nil && len(found.records) == 0 {
		err = fmt.Errorf("centre %s has no such records (%s): %w", s.cfg.Centre, g.note, rpc.ErrNotFound)
	}
	return err
}

// CheckItems does the same for [ItemsServer.Get].
func (s *Service) CheckItems(ctx context.Context, req *nodepb.GetItemsRequest) error {
	_, _, err := s.itemGrant(ctx, req)
	return err
}
