package recovery

import (
	"context"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// SheetsServer answers the calls of the RecoverySheets service.
type SheetsServer struct {
	nodepb.UnimplementedRecoverySheetsServer
	*Service
}

// Confirm implements [nodepb.RecoverySheetsServer].
func (s SheetsServer) Confirm(ctx context.Context, _ *nodepb.ConfirmSheetRequest) (*nodepb.ConfirmSheetReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	members, err := s.ledger.State().Members()
	if err != nil {
		return nil, err
	}

	return &nodepb.ConfirmSheetReply{}, s.changeHandouts(func(all *handouts) {
		for _, m := range members {
			all.SheetUpToMillis = max(all.SheetUpToMillis, m.GetEnrolledAtMillis())
		}
	})
}

// DueSheet asks for a new recovery sheet when the printed one names no other member, or lacks one that keeps copies. Other newcomers
// do not count, or a province would print for each. Set-up has printed the first sheet, with those who enrolled before this server.
func (s *Service) DueSheet(_, _ time.Time) ([]*nodepb.DueItem, error) {
	all := s.handedOut()
	if len(all.Centre.Holders) == 0 { // the centre is run by command
		return nil, nil
	}
	members, err := s.ledger.State().Members()
	if err != nil {
		return nil, err
	}

	printed := max(all.SheetUpToMillis, s.network.GetMember().GetEnrolledAtMillis())
	others := slices.DeleteFunc(members, func(m *registrypb.Member) bool { return m.GetCode() == s.cfg.Centre })
	missing := slices.DeleteFunc(slices.Clone(others), func(m *registrypb.Member) bool { return m.GetEnrolledAtMillis() <= printed })
	if len(missing) > 0 && len(missing) < len(others) {
		plans, err := s.offsite.Plans(false)
		if err != nil {
			return nil, err
		}
		missing = slices.DeleteFunc(missing, func(m *registrypb.Member) bool { return !keepsCopy(plans, m.GetCode()) })
	}
	if len(missing) == 0 {
		return nil, nil
	}

	item := &nodepb.DueItem{Kind: "sheet", Subject: s.cfg.Centre, SinceMillis: missing[0].GetEnrolledAtMillis()}
	return []*nodepb.DueItem{call.Remind(item, message.New("share.sheet_outdated", "centre", missing[0].GetCode()))}, nil
}

func keepsCopy(plans []*nodepb.RepositoryPlan, code string) bool {
	return slices.ContainsFunc(plans, func(p *nodepb.RepositoryPlan) bool {
		return slices.ContainsFunc(p.GetCopies(), func(c *nodepb.PlannedCopy) bool { return c.GetCentre() == code && c.GetSequence() > 0 })
	})
}
