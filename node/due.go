package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/scheduling"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// defaultDue is how far ahead Due looks if nobody says it.
const defaultDue = 60

// Due lists what only a person can do: decisions and corrections that are waited for, and what ends soon and has no successor.
func (s networkService) Due(ctx context.Context, req *nodepb.DueRequest) (*nodepb.DueReply, error) {
	n, sv := s.n, &s.n.services
	if err := call.RequireOwnCentre(ctx, n.cfg.Centre); err != nil {
		return nil, err
	}
	now := time.Now()
	horizon := now.AddDate(0, 0, int(cmp.Or(req.GetDays(), defaultDue)))
	items := sv.Ingest.DueSubmissions()
	suspects := n.orFailure(sv.Preservation.DueSuspects(ctx))
	if caller := rpc.CallerOf(ctx).Subject; caller.Has(identity.Registrant) {
		notices, err := sv.Matters.DueNotices(ctx)
		items = slices.DeleteFunc(items, func(i *nodepb.DueItem) bool {
			return i.GetSubject() != call.RegistrantOf(caller) || i.GetKind() == "decision" || i.GetKind() == "secrecy"
		})
		for _, i := range items {
			call.Remind(i, message.New("due.registrant"))
		}
		items = slices.Concat(n.orFailure(notices, err),
			n.orFailure(sv.Reinstate.Due(ctx)), n.orFailure(sv.Transfers.DueSteps(ctx)), suspects, items)
		return &nodepb.DueReply{Items: items}, ctx.Err()
	}
	items = slices.Concat(items, suspects, sv.Superior.Due(ctx))
	items = append(items, n.orFailure(sv.Reinstate.Due(ctx))...)
	deliveries := func(now, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Units.DueDeliveries(ctx, now) }
	terms := func(now, horizon time.Time) ([]*nodepb.DueItem, error) {
		return sv.Transfers.DueTerms(ctx, now, horizon)
	}
	uses := func(now, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Retrieval.DueUses(ctx, now) }
	transfers := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Transfers.DueSteps(ctx) }
	notices := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Matters.DueNotices(ctx) }
	inspections := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Preservation.DueInspections(ctx) }
	dueItems := func(_, horizon time.Time) ([]*nodepb.DueItem, error) { return sv.Preservation.DueItems(ctx, horizon) }
	dueRecords := func(_, horizon time.Time) ([]*nodepb.DueItem, error) {
		return sv.Preservation.DueRetention(ctx, horizon)
	}
	for _, more := range []func(now, horizon time.Time) ([]*nodepb.DueItem, error){
		n.dualControl.Due, sv.Verifications.DueVerifications, uses, sv.Cluster.DueAgreements, sv.Offsite.DueCopies,
		sv.Offsite.DuePauses, sv.Offsite.DueCarriers, sv.Recovery.DueKeys, sv.Cluster.DuePolicy, sv.Cluster.DueRemovals,
		sv.Cluster.DueMoves, sv.Recovery.DueClosures, sv.Offsite.DueProtection, sv.Preservation.DueDisposals, sv.Units.DueUnits,
		deliveries, sv.Units.DueCases, terms, sv.Checkpoint.DueTimestamps, inspections, sv.Offsite.DueShipments,
		sv.Units.DueUnitAgreements, sv.Matters.DueMatters, notices, transfers, dueRecords, dueItems, sv.Purge.Due,
		n.base.Storage.DueDeletions, sv.Openings.Due, n.chains().Due,
	} {
		items = append(items, n.orFailure(more(now, horizon))...)
	}
	items = append(n.orFailure(sv.Preservation.WithoutApproved(ctx, items)), sv.Recovery.DueShares(now)...)
	units := scheduling.NewPriority(n.ledger) // what is not about a unit ranks like a government unit's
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
