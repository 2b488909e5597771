package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// defaultDue is how far ahead Due looks if nobody says it.
const defaultDue = 60

// Due lists what only a person can do: decisions and corrections that are waited for, and what ends soon and has no successor.
func (s networkService) Due(ctx context.Context, req *nodepb.DueRequest) (*nodepb.DueReply, error) {
	items, err := s.n.reminders(ctx, req)
	if err != nil {
		return nil, err
	}
	return &nodepb.DueReply{Items: withoutTitles(items)}, nil
}

// reminders returns those that the caller may know of.
func (n *Node) reminders(ctx context.Context, req *nodepb.DueRequest) ([]*nodepb.DueItem, error) {
	if err := call.RequireOwnCentre(ctx, n.cfg.Centre); err != nil {
		return nil, err
	}
	if err := n.ready(ctx); err != nil { // a loss must still be approved
		if caller := rpc.CallerOf(ctx); !caller.Subject.Officer() || !caller.Limits.None() {
			return nil, err
		}
		if n.isStopped() { // its alarm is the only task
			return nil, nil
		}
		if withheld := n.services.Rollbacks.Due(); len(withheld) > 0 && !n.isClosed() {
			return slices.Concat(withheld, n.dualControl.Due(ctx, time.Now()), n.orFailure(n.services.Decisions.Due()), n.orFailure(n.base.Outbox.Due()),
				n.services.Witnessing.DueOnlyHere()), nil
		}
		return n.orFailure(n.dualControl.Due(ctx, time.Now()), err), nil
	}

	switch caller, now := rpc.CallerOf(ctx), time.Now(); {
	case caller.Subject.Has(identity.Registrant):
		items := n.unitReminders(ctx, now)
		if n.ledger.CheckDecisions(n.cfg.Centre) != nil { // a block may be lost
			items = withoutTitles(items)
		}
		return items, ctx.Err()
	case !caller.Limits.None() || !access.Allowed(nodepb.Network_Due_FullMethodName, caller.Subject.Roles):
		return n.ownReminders(ctx, now), ctx.Err()
	default:
		return n.centreReminders(ctx, now, now.AddDate(0, 0, int(cmp.Or(req.GetDays(), defaultDue)))), ctx.Err()
	}
}

func (n *Node) unitReminders(ctx context.Context, now time.Time) []*nodepb.DueItem {
	sv, unit := &n.services, call.RegistrantOf(rpc.CallerOf(ctx).Subject)
	items := slices.DeleteFunc(sv.Ingest.DueSubmissions(ctx), func(i *nodepb.DueItem) bool {
		return i.GetSubject() != unit || i.GetKind() == "decision" || i.GetKind() == "secrecy"
	})
	for _, i := range items {
		call.Remind(i, message.New("due.registrant"))
	}
	return slices.Concat(n.orFailure(sv.Purge.DueOfUnit(unit, now)), n.orFailure(sv.Preservation.DueOfUnit(unit, now)),
		n.orFailure(sv.Matters.DueNotices(ctx)), n.orFailure(sv.Reinstate.Due(ctx)), n.orFailure(sv.Transfers.DueSteps(ctx)),
		n.orFailure(sv.Preservation.DueSuspects(ctx)), items, n.orFailure(sv.Units.DueOfUnit(ctx, unit, now)),
		n.orFailure(sv.Retrieval.DueApproved(ctx, now)), n.orFailure(sv.Records.DueCertificates(ctx, now)))
}

// ownReminders are those of an officer who is not shown the whole centre.
func (n *Node) ownReminders(ctx context.Context, now time.Time) []*nodepb.DueItem {
	sv, caller := &n.services, rpc.CallerOf(ctx).Subject
	items := slices.DeleteFunc(sv.Recovery.DueShares(now), func(i *nodepb.DueItem) bool { return i.GetSubject() != call.AccountOf(caller) })
	if access.Allowed(nodepb.Submissions_List_FullMethodName, caller.Roles) {
		items = append(items, sv.Ingest.DueSubmissions(ctx)...)
	}
	return append(items, sv.Superior.Due(ctx)...)
}

func (n *Node) centreReminders(ctx context.Context, now, horizon time.Time) []*nodepb.DueItem {
	sv := &n.services
	items := slices.Concat(sv.Ingest.DueSubmissions(ctx), n.orFailure(sv.Preservation.DueSuspects(ctx)), sv.Superior.Due(ctx),
		n.dualControl.Due(ctx, now), n.orFailure(sv.Purge.Due(ctx)), n.orFailure(sv.Retrieval.DueApproved(ctx, now)), sv.Offline.Due(),
		n.orFailure(sv.Retrieval.DueUnread(ctx)))
	items = slices.Concat(items, n.orFailure(sv.Reinstate.Due(ctx)), n.orFailure(sv.Search.Due(ctx)), sv.Imports.Due(), n.orFailure(sv.Decisions.Due()),
		sv.Readiness.Due(ctx), n.orFailure(sv.Loss.Due()), n.orFailure(n.base.Outbox.Due()), n.orFailure(sv.Successors.Due()), sv.Witnessing.DueOnlyHere())
	deliveries := func(now, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Units.DueDeliveries(ctx, now) }
	terms := func(now, horizon time.Time) ([]*nodepb.DueItem, error) {
		return sv.Transfers.DueTerms(ctx, now, horizon)
	}
	uses := func(now, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Retrieval.DueUses(ctx, now) }
	transfers := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Transfers.DueSteps(ctx) }
	notices := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Matters.DueNotices(ctx) }
	inspections := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return sv.Preservation.DueInspections(ctx) }
	dueItems := func(_, horizon time.Time) ([]*nodepb.DueItem, error) { return sv.Preservation.DueItems(ctx, horizon) }
	for _, more := range []func(now, horizon time.Time) ([]*nodepb.DueItem, error){
		sv.Records.DueSecondSteps, sv.Verifications.DueVerifications, uses, sv.Cluster.DueAgreements, sv.Offsite.DueCopies,
		sv.Offsite.DuePauses, sv.Offsite.DueCarriers, sv.Recovery.DueKeys, sv.Cluster.DuePolicy, sv.Cluster.DueRemovals,
		sv.Cluster.DueMoves, sv.Recovery.DueClosures, sv.Offsite.DueProtection, sv.Preservation.DueDisposals, sv.Units.DueUnits,
		deliveries, sv.Units.DueCases, terms, sv.Checkpoint.DueTimestamps, inspections, sv.Offsite.DueShipments,
		sv.Units.DueUnitAgreements, sv.Matters.DueMatters, notices, transfers, dueItems,
		n.base.Storage.DueDeletions, n.base.Storage.DueFormerCopies, sv.Openings.Due, n.chains().Due, sv.Guard.Due, n.dueVoters,
		sv.Recovery.DueSheet, sv.Cluster.DueDate, sv.Regions.Due,
	} {
		items = append(items, n.orFailure(more(now, horizon))...)
	}
	items = append(n.orFailure(sv.Preservation.WithCurrentTerms(ctx, items, horizon)), sv.Recovery.DueShares(now)...)
	for _, i := range items {
		i.ForOthers = i.GetForOthers() || preparedBy(i, call.AccountOf(rpc.CallerOf(ctx).Subject))
	}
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
	return items
}

func (n *Node) dueVoters(now, _ time.Time) ([]*nodepb.DueItem, error) {
	if n.services.Offsite.VotersAcknowledgedUntil(now) != 0 {
		return nil, nil
	}
	return n.services.Cluster.DueVoters(n.services.Readiness.Online())
}

// preparedBy reports whether a reminder is of a second step, and names an officer as the one who took the first.
func preparedBy(i *nodepb.DueItem, officer string) bool {
	return slices.Contains([]string{"appraisal", "removal", "protection", "cancellation", "lift"}, i.GetKind()) &&
		slices.ContainsFunc(i.GetParts(), func(p *nodepb.MessagePart) bool { return p.GetParams()["name"] == officer })
}

// orFailure makes an item of an error: what cannot be found out is for a person too, and hides nothing else.
func (n *Node) orFailure(found []*nodepb.DueItem, err error) []*nodepb.DueItem {
	if err == nil {
		return found
	}
	return append(found, call.Remind(&nodepb.DueItem{Kind: "failure", Subject: n.cfg.Centre}, message.New("due.unlisted").Wrap(err)))
}
