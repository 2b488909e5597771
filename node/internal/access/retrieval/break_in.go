package retrieval

import (
	"cmp"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// notSuspended refuses a request that was approved during a break-in, until two officers have confirmed the decisions of that time.
func (s *Service) notSuspended(u *registrypb.Use) error {
	breakIns, err := s.ledger.State().BreakIns(s.cfg.Centre)
	if err == nil && registry.Suspended(u, breakIns) {
		return message.New("use.suspended").Wrap(registry.ErrUseNotApproved)
	}
	return err
}

// Approval says who has approved a request, and what it gives to whom.
func (s *Service) Approval(u *registrypb.Use) (by, what string, _ error) {
	a, err := s.openUse(u)
	if err != nil {
		return "", "", err
	}

	decision, _ := s.keys.OpenHidden(u.GetDecision().GetSealed()) // it gives out the same without a name
	what = use.Words(a.request.GetSelection()) + "; for " + cmp.Or(a.request.GetRecipient(), a.by) + "; purpose: " + a.request.GetPurpose()
	return decision.Fields[ledger.EventBy], what, nil
}
