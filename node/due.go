package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/records"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// defaultDue is how far ahead Due looks if nobody says it.
const defaultDue = 60

// Due lists what only a person can do: decisions and corrections that are waited for, and what ends soon and has no successor.
func (s networkService) Due(ctx context.Context, req *nodepb.DueRequest) (*nodepb.DueReply, error) {
	n := s.n
	if err := call.RequireOwnCentre(ctx, n.cfg.Centre); err != nil {
		return nil, err
	}
	now := time.Now()
	horizon := now.AddDate(0, 0, int(cmp.Or(req.GetDays(), defaultDue)))
	items := n.ingest.DueSubmissions()
	suspects := n.orFailure(n.preservation.DueSuspects(ctx))
	if caller := rpc.CallerOf(ctx).Subject; caller.Has(identity.Registrant) {
		notices, err := n.records.DueNotices(ctx)
		items = slices.DeleteFunc(items, func(i *nodepb.DueItem) bool {
			return i.GetSubject() != call.RegistrantOf(caller) || i.GetKind() == "decision"
		})
		for _, i := range items {
			call.Remind(i, message.New("due.registrant"))
		}
		return &nodepb.DueReply{Items: slices.Concat(n.orFailure(notices, err), n.orFailure(n.reinstate.Due(ctx)), n.orFailure(n.transfers.DueSteps(ctx)), suspects, items)}, ctx.Err()
	}
	items = append(items, suspects...)
	items = append(items, n.orFailure(n.reinstate.Due(ctx))...)
	deliveries := func(now, _ time.Time) ([]*nodepb.DueItem, error) { return n.records.DueDeliveries(ctx, now) }
	terms := func(now, horizon time.Time) ([]*nodepb.DueItem, error) {
		return n.transfers.DueTerms(ctx, now, horizon)
	}
	transfers := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return n.transfers.DueSteps(ctx) }
	notices := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return n.records.DueNotices(ctx) }
	inspections := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return n.preservation.DueInspections(ctx) }
	dueItems := func(_, horizon time.Time) ([]*nodepb.DueItem, error) { return n.preservation.DueItems(ctx, horizon) }
	dueRecords := func(_, horizon time.Time) ([]*nodepb.DueItem, error) {
		return n.preservation.DueRetention(ctx, horizon)
	}
	for _, more := range []func(now, horizon time.Time) ([]*nodepb.DueItem, error){
		n.dualControl.Due, n.records.DueVerifications, n.retrieval.DueUses, n.cluster.DueAgreements, n.offsite.DueCopies, n.offsite.DuePauses, n.offsite.DueCarriers, n.recovery.DueKeys, n.cluster.DuePolicy, n.cluster.DueRemovals, n.cluster.DueMoves, n.recovery.DueClosures,
		n.offsite.DueProtection, n.preservation.DueDisposals, n.records.DueUnits, deliveries, n.records.DueCases, terms, n.checkpoint.DueTimestamps, inspections, n.offsite.DueShipments, n.records.DueUnitAgreements,
		n.records.DueMatters, notices, transfers, dueRecords, dueItems, n.purge.Due, n.storage.DueDeletions, n.openings.Due, n.chains().Due,
	} {
		items = append(items, n.orFailure(more(now, horizon))...)
	}
	items = append(n.orFailure(n.preservation.WithoutApproved(ctx, items)), n.recovery.DueShares()...)
	units := records.NewPriority(n.ledger) // what is not about a unit ranks like a government unit's
	waits := func(i *nodepb.DueItem) int64 {
		if i.GetUntilMillis() != 0 || i.GetSinceMillis() == 0 {
			return cmp.Or(i.GetSinceMillis(), i.GetUntilMillis())
		}
		return units.Scope(i.GetSubject()).Turn(time.UnixMilli(i.GetSinceMillis())).UnixMilli()
	}
	slices.SortStableFunc(items, func(a, b *nodepb.DueItem) int {
		return cmp.Or(cmp.Compare(min(a.GetUntilMillis(), 1), min(b.GetUntilMillis(), 1)), cmp.Compare(waits(a), waits(b)))
	})
	return &nodepb.DueReply{Items: items}, ctx.Err()
}

// orFailure makes an item of an error: what cannot be found out is for a person too, and hides nothing else.
func (n *Node) orFailure(found []*nodepb.DueItem, err error) []*nodepb.DueItem {
	if err == nil {
		return found
	}
	return append(found, call.Remind(&nodepb.DueItem{Kind: "failure", Subject: n.cfg.Centre}, message.New("due.unlisted").Wrap(err)))
}
