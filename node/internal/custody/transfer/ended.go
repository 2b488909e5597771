package transfer

import (
	"context"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// dissolved reports whether a unit has ended and no successor is left. Its records are then due at once, and are transferred without it.
func (s *Service) dissolved(u *registrypb.Unit) bool {
	if u.GetUntilMillis() == 0 {
		return false
	}
	successors, err := s.c.Successions.Successors(u.GetId())
	return err == nil && len(successors) == 0
}

// dueEnded reminds of an ended unit's records until they are assigned or in a transfer.
func (s *Service) dueEnded(ctx context.Context, u *registrypb.Unit) ([]*nodepb.DueItem, error) {
	if s.dissolved(u) {
		if due, err := s.dueThisYear(ctx, u); err != nil || len(due) == 0 {
			return nil, err
		}
	} else {
		f := catalogue.Filter{Authorities: s.c.Ledger.State().Kept(s.c.Node.Centre), Registrant: u.GetId(), Ended: catalogue.InForce, Limit: 1}
		if rows, _, err := s.c.Catalogue.List(ctx, f); err != nil || len(rows) == 0 {
			return nil, err
		}
	}
	return []*nodepb.DueItem{call.Remind(&nodepb.DueItem{Kind: "succession", Subject: u.GetId(), SinceMillis: u.GetUntilMillis()}, message.New("due.succession"))}, nil
}
