package offsite

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/replication/carrier"
	"dengbei/replication/placement"
)

// SeedingsServer is about copies that travel to an online holder by drive. Package offline adds the runs that write and load them.
type SeedingsServer struct {
	nodepb.UnimplementedSeedingsServer
	*Service
}

// List implements [nodepb.SeedingsServer].
func (s SeedingsServer) List(ctx context.Context, _ *nodepb.ListSeedingsRequest) (*nodepb.SeedingsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	copies, err := s.CopiesAskedFor()
	if err != nil {
		return nil, err
	}
	s.askProgress(ctx, copies)
	plans, err := s.plans(false)
	if err != nil {
		return nil, err
	}
	return s.seedings(plans)
}

// GiveUp implements [nodepb.SeedingsServer].
func (s SeedingsServer) GiveUp(ctx context.Context, req *nodepb.GiveUpDrivesRequest) (*nodepb.SeedingsReply, error) {
	before, err := s.List(ctx, nil)
	if err != nil {
		return nil, err
	}
	owner, holder := cmp.Or(req.GetOwner(), s.cfg.Centre), cmp.Or(req.GetHolder(), s.cfg.Centre)
	switch {
	case !slices.ContainsFunc(before.GetSeedings(), func(x *nodepb.Seeding) bool { return x.GetOwner() == owner && x.GetHolder() == holder }):
		err = message.New("seeding.none").Wrap(rpc.ErrNotFound)
	case holder == s.cfg.Centre:
		err = s.keepWait(owner, func(w *wait) { *w = wait{} })
	default:
		_, err = s.TellHolder(ctx, holder, &nodepb.AwaitDrivesRequest{GiveUp: true})
	}
	if err != nil {
		return nil, err
	}
	return s.List(ctx, nil)
}

// Seeding reports whether this centre has waited for drives, or had a holder wait.
func (s *Service) Seeding() bool {
	pending, _ := s.pendingSeedings() // the page of carriers says why they cannot be listed
	return len(pending)+len(s.awaitedOwners()) > 0
}

func (s *Service) awaitedOwners() []string {
	s.waits.mu.Lock()
	defer s.waits.mu.Unlock()
	return slices.Sorted(maps.Keys(s.waits.of))
}

// seedings asks no holder. Without plans, no holder lacks anything.
func (s *Service) seedings(plans []planned) (*nodepb.SeedingsReply, error) {
	reply := &nodepb.SeedingsReply{}
	for _, owner := range s.awaitedOwners() {
		if x, err := s.awaitedFrom(owner); err != nil {
			return nil, err
		} else if x != nil {
			reply.Seedings = append(reply.Seedings, x)
		}
	}
	pending, err := s.pendingSeedings()
	if err != nil {
		return nil, err
	}
	agreements, err := s.ledger.State().Agreements(s.cfg.Centre, "")
	for _, a := range agreements {
		holder := a.GetHolder()
		if !isOnline(a) || slices.ContainsFunc(reply.GetNeeds(), func(n *nodepb.HolderNeed) bool { return n.GetHolder() == holder }) {
			continue
		}
		need, err := s.needOf(holder, plans, pending[holder])
		if err != nil {
			return nil, err
		}
		if reply.Needs = append(reply.Needs, need); pending[holder] != nil {
			reply.Seedings = append(reply.Seedings, pending[holder])
		}
	}
	return reply, err
}

// needOf says what a holder lacks. x is its wait for drives, or nil.
func (s *Service) needOf(holder string, plans []planned, x *nodepb.Seeding) (*nodepb.HolderNeed, error) {
	need := &nodepb.HolderNeed{Holder: holder}
	for _, p := range plans {
		for _, c := range p.GetCopies() {
			if c.GetCentre() == holder && c.GetRole() == string(placement.Holds) {
				need.LackingBytes += c.GetMoveBytes()
			}
		}
	}
	s.heard.mu.Lock()
	progress := s.heard.progress[holder]
	s.heard.mu.Unlock()
	estimate(need, weekOf(s.cfg.Links, holder, 0), progress, time.Now())
	if x == nil {
		need.Proposed = need.GetClosed() || need.GetLineSeconds() > hoursPerWeek*3600
		return need, nil
	}
	all, err := s.AllCarriers()
	for repository, through := range x.GetThrough() {
		_, size, err := s.SeedGaps(all, holder, repository, through)
		if err != nil {
			return nil, err
		}
		need.UnwrittenBytes += size
	}
	return need, err
}

// dueSeedings reminds both ends of drives that are awaited, and the owner of those that have served.
func (s *Service) dueSeedings(all *carrier.Inventory) (items []*nodepb.DueItem, _ error) {
	reply, err := s.seedings(nil)
	if err != nil {
		return nil, err
	}
	for _, x := range reply.GetSeedings() {
		date := time.UnixMilli(x.GetUntilMillis() - 1).In(beijing.Zone).Format(time.DateOnly)
		unwritten := func(n *nodepb.HolderNeed) bool { return n.GetHolder() == x.GetHolder() && n.GetUnwrittenBytes() > 0 }
		item := &nodepb.DueItem{Kind: "carrier", Subject: x.GetHolder(), UntilMillis: x.GetUntilMillis()}
		switch {
		case x.GetHolder() == s.cfg.Centre && x.GetLeftBytes() == 0:
		case x.GetHolder() == s.cfg.Centre:
			item.Subject = x.GetOwner()
			items = append(items, call.Remind(item, message.New("due.seeding_load", "centre", x.GetOwner(), "date", date)))
		case x.GetAnnounced() || slices.ContainsFunc(reply.GetNeeds(), unwritten):
			items = append(items, call.Remind(item, message.New("due.seeding_write", "centre", x.GetHolder(), "date", date)))
		default:
			items = append(items, call.Remind(item, message.New("due.seeding_sent", "centre", x.GetHolder(), "date", date)))
		}
	}
	served := map[string][]string{} // by holder
	for _, e := range all.Only(func(e *carrier.Entry) bool { return e.Seeds() && !e.Gone }).Entries() {
		holder := strings.TrimPrefix(e.Set, carrier.SeedFor(""))
		if receipted, err := s.receiptedBy(holder, e.Repository); err != nil {
			return nil, err
		} else if e.To.Compare(carrier.Mark{Manifest: receipted + 1}) <= 0 {
			served[holder] = append(served[holder], e.Number)
		}
	}
	for _, holder := range slices.Sorted(maps.Keys(served)) {
		what := message.New("due.seeding_wipe", "centre", holder, "carriers", strings.Join(served[holder], ", "))
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "carrier", Subject: holder, Count: uint32(len(served[holder]))}, what))
	}
	return items, nil
}
