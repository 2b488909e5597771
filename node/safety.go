package node

import (
	"context"
	"slices"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

// Safety implements [nodepb.OperationServer].
func (s operationService) Safety(ctx context.Context, _ *nodepb.SafetyRequest) (*nodepb.SafetyReply, error) {
	n := s.n
	if err := call.RequireOwnCentre(ctx, n.cfg.Centre); err != nil {
		return nil, err
	}
	reply, err := n.services.Offsite.Safety(ctx)
	if err != nil {
		return nil, err
	}
	if reply.Holdings, err = n.holdingsTotal(ctx); err != nil {
		return nil, err
	}
	reply.Escrow = n.services.Recovery.EscrowState(ctx)
	reply.Recoverability = n.services.Readiness.Assess(ctx)
	reply.DrilledAtMillis, reply.DrillResult, err = recovery.LastDrill(n.ledger.State(), n.keys, n.cfg.Centre)
	return reply, err
}

// holdingsTotal tells the caller nothing that the statistics and the search would not. Both keep their counts as records arrive.
func (n *Node) holdingsTotal(ctx context.Context) (*nodepb.HoldingsTotal, error) {
	caller, total := rpc.CallerOf(ctx), &nodepb.HoldingsTotal{}
	if access.Allowed(nodepb.ItemSearch_Browse_FullMethodName, caller.Subject.Roles) {
		items, complete, err := n.services.Search.Total(ctx)
		if total.Incomplete = !complete; err == nil { // an index that is being rebuilt hides nothing else
			total.Items = &items
		}
	}
	if !access.Allowed(nodepb.Records_Statistics_FullMethodName, caller.Subject.Roles) || !caller.Limits.None() {
		return total, nil
	}
	tallies, _, err := n.services.Catalogue.Statistics(ctx)
	kept, records := n.ledger.State().Kept(n.cfg.Centre), uint64(0)
	for _, t := range tallies {
		if slices.Contains(kept, t.Authority) {
			records, total.SizeBytes = records+t.Records-t.Ended, total.GetSizeBytes()+t.Bytes
		}
	}
	total.Records = &records
	return total, err
}
