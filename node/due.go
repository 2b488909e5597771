package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// defaultDue is how far ahead Due looks if nobody says it.
const defaultDue = 60

// Due lists what only a person can do: decisions and corrections that are waited for, and what ends soon and has no successor.
func (s networkService) Due(ctx context.Context, req *nodepb.DueRequest) (*nodepb.DueReply, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	now := time.Now()
	horizon := now.AddDate(0, 0, int(cmp.Or(req.GetDays(), defaultDue)))
	items := n.dueSubmissions()
	if caller := rpc.CallerOf(ctx).Subject; caller.Has(identity.Registrant) {
		notices, err := n.dueNotices(ctx)
		items = slices.DeleteFunc(items, func(i *nodepb.DueItem) bool {
			return i.GetSubject() != registrantOf(caller) || i.GetKind() == "decision"
		})
		for _, i := range items {
			i.Text = "the centre waits for you: see `dengbei submission list`"
		}
		return &nodepb.DueReply{Items: append(n.orFailure(notices, err), items...)}, ctx.Err()
	}
	deliveries := func(now, _ time.Time) ([]*nodepb.DueItem, error) { return n.dueDeliveries(ctx, now) }
	terms := func(now, horizon time.Time) ([]*nodepb.DueItem, error) { return n.dueTerms(ctx, now, horizon) }
	inspections := func(_, _ time.Time) ([]*nodepb.DueItem, error) { return n.dueInspections(ctx) }
	for _, more := range []func(now, horizon time.Time) ([]*nodepb.DueItem, error){
		n.dueReviews, n.dueVerifications, n.dueUses, n.dueAgreements, n.dueCopies, n.duePauses, n.dueCarriers, n.dueKeys, n.duePolicy, n.dueRemovals,
		n.dueProtection, n.dueDisposals, n.dueUnits, deliveries, n.dueCases, terms, n.dueTimestamps, inspections, n.dueShipments, n.dueUnitAgreements,
		n.dueMatters,
	} {
		items = append(items, n.orFailure(more(now, horizon))...)
	}
	slices.SortStableFunc(items, func(a, b *nodepb.DueItem) int {
		waits := func(i *nodepb.DueItem) int64 { return cmp.Or(i.GetSinceMillis(), i.GetUntilMillis()) }
		return cmp.Or(cmp.Compare(min(a.GetUntilMillis(), 1), min(b.GetUntilMillis(), 1)), cmp.Compare(waits(a), waits(b)))
	})
	return &nodepb.DueReply{Items: items}, ctx.Err()
}

// orFailure makes an item of an error: what cannot be found out is for a person too, and hides nothing else.
func (n *Node) orFailure(found []*nodepb.DueItem, err error) []*nodepb.DueItem {
	if err == nil {
		return found
	}
	text := "not all that is due can be found out: " + strings.ToValidUTF8(err.Error(), "?")
	return append(found, &nodepb.DueItem{Kind: "failure", Subject: n.cfg.Centre, Text: text})
}

// unsettled returns the submissions that are on their way, and those that were returned and not handed in again.
func (n *Node) unsettled() []intake.Summary {
	return append(n.quarantine.List(intake.Filter{Phases: append(waitingPhases(), intake.Announced)}),
		n.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Returned}, Uncorrected: true})...)
}

// dueSubmissions has one item for each registrant and kind: a list of thousands helps nobody.
func (n *Node) dueSubmissions() []*nodepb.DueItem {
	all := n.unsettled()
	items := map[[2]string]*nodepb.DueItem{}
	for _, sub := range all {
		var kind, text string
		switch {
		case sub.Phase == life.Inspected:
			kind, text = "decision", "to decide on: see `dengbei submission list --state inspected`, then `dengbei record accept`, `return` or `refuse`"
		case sub.Phase == life.Returned:
			kind, text = "correction", "returned and not handed in again: remind the registrant"
		case sub.Phase == life.Announced:
			kind, text = "parts", "announced, and files are still to come: see `dengbei submission list --state announced`, and remind the registrant"
		default:
			continue
		}
		item := items[[2]string{kind, sub.Registrant}]
		if item == nil {
			item = &nodepb.DueItem{Kind: kind, Subject: sub.Registrant, Text: text, SinceMillis: sub.ChangedAt.UnixMilli()}
			items[[2]string{kind, sub.Registrant}] = item
		}
		item.Count++
		item.SinceMillis = min(item.SinceMillis, sub.ChangedAt.UnixMilli())
		if until := n.returnedAt(sub.ID).UnixMilli(); sub.Phase == life.Announced && (item.GetUntilMillis() == 0 || until < item.GetUntilMillis()) {
			item.UntilMillis = until
		}
	}
	return slices.SortedFunc(maps.Values(items), func(a, b *nodepb.DueItem) int {
		return cmp.Or(cmp.Compare(b.GetKind(), a.GetKind()), cmp.Compare(a.GetSubject(), b.GetSubject())) // decisions first: they wait for who reads this
	})
}

// dueVerifications are questions that only an officer of the authority may answer.
func (n *Node) dueVerifications(_, _ time.Time) ([]*nodepb.DueItem, error) {
	item := &nodepb.DueItem{Kind: "verification", Subject: n.cfg.Centre, Text: "to answer: see `dengbei verification list --waiting`, then `dengbei verification issue` or `refuse`"}
	err := n.ledger.state().Verifications(n.cfg.Centre, nil, true, func(v *registrypb.Verification) bool {
		if item.Count++; item.Count == 1 {
			item.SinceMillis = v.GetAskedAtMillis()
		}
		return true
	})
	if err != nil || item.GetCount() == 0 {
		return nil, err
	}
	return []*nodepb.DueItem{item}, nil
}

// dueAgreements are proposals that wait for this centre, and agreements that end and leave their class without that holder.
func (n *Node) dueAgreements(now, horizon time.Time) ([]*nodepb.DueItem, error) {
	all, err := n.ledger.state().Agreements("", "")
	if err != nil {
		return nil, err
	}
	var items []*nodepb.DueItem
	for _, a := range all {
		proposed := max(a.GetOwnerApprovedAtMillis(), a.GetHolderApprovedAtMillis())
		own := a.GetOwner() == n.cfg.Centre && a.GetOwnerApprovedAtMillis() == 0 || a.GetHolder() == n.cfg.Centre && a.GetHolderApprovedAtMillis() == 0
		until := a.GetUntilMillis()
		goesOn := func(b *registrypb.Agreement) bool {
			same := registry.Covers(b, a.GetClass()) || a.GetByMedia() != nil && registry.Ships(b, a.GetClass())
			return b.GetOwner() == a.GetOwner() && b.GetHolder() == a.GetHolder() && same && registry.InForce(b, until)
		}
		switch {
		case a.GetOwner() != n.cfg.Centre && a.GetHolder() != n.cfg.Centre, a.GetEnded():
		case own:
			items = append(items, &nodepb.DueItem{Kind: "agreement", Subject: a.GetId(), SinceMillis: proposed,
				Text: fmt.Sprintf("%s is to hold backups of %s: answer with `dengbei agreement approve` or `end`", a.GetHolder(), a.GetOwner())})
		case until != 0 && registry.InForce(a, now.UnixMilli()) && until < horizon.UnixMilli() && !slices.ContainsFunc(all, goesOn):
			items = append(items, &nodepb.DueItem{Kind: "agreement", Subject: a.GetId(), UntilMillis: until,
				Text: fmt.Sprintf("after it %s gets no new backups of %s: propose the next one", a.GetHolder(), a.GetOwner())})
		}
	}
	return items, nil
}

// dueRemovals are centres that one officer of this centre, which has the CA, wants to remove.
func (n *Node) dueRemovals(now, _ time.Time) ([]*nodepb.DueItem, error) {
	if n.caHolder() != n.serverID {
		return nil, nil
	}
	members, err := n.ledger.state().Members()
	if err != nil {
		return nil, err
	}
	var items []*nodepb.DueItem
	for _, m := range members {
		if o := m.GetRemoval(); o.GetExpiresAtMillis() > now.UnixMilli() {
			items = append(items, &nodepb.DueItem{Kind: "removal", Subject: registry.MemberID(m), SinceMillis: o.GetPreparedAtMillis(),
				Text: fmt.Sprintf("prepared by %s: another registrar decides with `dengbei network approve-removal %s`", o.GetOfficer(), m.GetCode())})
		}
	}
	return items, nil
}

func (n *Node) duePolicy(_, horizon time.Time) ([]*nodepb.DueItem, error) {
	keys, err := n.keys.Deciding()
	if err != nil {
		return nil, err
	}
	policy, err := loadApproval(n.cfg, keys...)
	if err != nil || policy == nil || policy.ValidUntil.After(horizon) {
		return nil, err
	}
	return []*nodepb.DueItem{{Kind: "policy", Subject: policy.Name, UntilMillis: policy.ValidUntil.UnixMilli(),
		Text: "after it every submission waits for an officer: sign the next one with `dengbei policy auto-approve`"}}, nil
}
