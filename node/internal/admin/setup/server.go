package setup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Server answers the calls of the Setup service.
type Server struct {
	nodepb.UnimplementedSetupServer
	*Service
}

// OpenLink says whom an enrolment link is for.
func (s Server) OpenLink(_ context.Context, req *nodepb.OpenLinkRequest) (*nodepb.OpenLinkReply, error) {
	if use, ok := s.c.Accounts.UseOfLink(req.GetSecret()); ok && req.GetAlsoUsed() {
		return &nodepb.OpenLinkReply{Used: call.Occurrence(use.At, use.From)}, nil
	}
	e, err := s.c.Accounts.OpenLink(req.GetSecret(), time.Now())
	if err != nil {
		return nil, err
	}
	return &nodepb.OpenLinkReply{
		Account: e.Name, Role: string(e.Role), FullName: e.FullName, Code: s.c.Node.Centre, CodeSeed: e.Seed, NeedsPassword: e.NeedsPassword,
		Roles: access.Names(e.Roles()), Sets: string(e.Sets),
	}, nil
}

// Checklist says which steps are done. A centre that was set up on the command line has no recovery sheet to confirm.
func (s Server) Checklist(ctx context.Context, _ *nodepb.ChecklistRequest) (*nodepb.ChecklistReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	p := s.current()
	reply := &nodepb.ChecklistReply{Share: s.shareState(p, rpc.CallerOf(ctx).Subject.Account)}
	add := func(kind string, done bool) {
		reply.Steps = append(reply.Steps, &nodepb.ChecklistStep{Kind: kind, Done: done})
	}
	for _, use := range s.c.Accounts.LinkUses(rpc.CallerOf(ctx).Subject.Account) {
		reply.LinkUses = append(reply.LinkUses, call.Occurrence(use.At, use.From))
	}
	add("officers", s.everyRoleSignedIn())
	if p != nil {
		reply.Threshold, reply.Shares = uint32(p.threshold()), uint32(len(p.holders()))
		if p.Lost {
			add("recovery", p.Recovered != nil)
		}
	}
	if Staffed(s.c.Accounts) {
		add("sheet", p == nil)
	}
	units, err := s.c.Units.Units("")
	if err != nil {
		return nil, err
	}
	hasRecord, err := s.hasRecord()
	if err != nil {
		return nil, err
	}
	sufficient, err := s.c.Offsite.Sufficient()
	if err != nil {
		return nil, err
	}
	shares, err := s.c.Recovery.Shares()
	if err != nil {
		return nil, err
	}
	if add("escrow", s.escrowed() && recovery.Held(shares.GetCentre())); shares.GetCaHere() {
		add("ca", recovery.Held(shares.GetCa()) && !shares.GetCaReplacing() && s.c.Cluster.CheckCA(ctx) == nil)
	}
	add("address", !config.LocalURL(cmp.Or(s.c.Node.Current().PublicURL, weburl.Origin(s.c.Node.Web.Advertise))))
	add("record", hasRecord)
	add("unit", slices.ContainsFunc(units, func(u *registrypb.Unit) bool { return u.GetId() != s.c.Node.Centre+"/"+archiveUnit }))
	add("copies", sufficient)
	guard, err := s.c.Ledger.State().Guard(s.c.Node.Centre)
	if err != nil {
		return nil, err
	}
	if !registry.Guarded(guard) || !Staffed(s.c.Accounts) { // it is on by default
		add("guard", registry.Guarded(guard))
	}
	add("notifications", s.c.Notifies())
	if s.c.Superior.NeedsStandIn() {
		add("stand_in", s.c.Superior.StandIn() != "")
	}
	return reply, nil
}

func (s *Service) everyRoleSignedIn() bool {
	accounts := s.c.Accounts.List()
	for _, role := range account.First() {
		if !slices.ContainsFunc(accounts, func(a account.Account) bool { return a.Has(role) && a.Active() && !a.SignedIn.IsZero() }) {
			return false
		}
	}
	return true
}

// escrowed reports whether the keys were split, and none was made since. What cannot be read counts as not done; the alarms name the cause.
func (s *Service) escrowed() bool {
	var keys []string
	_, unread := s.c.Recovery.EscrowedFile().Load(&keys)
	exposed, err := s.c.Recovery.NotEscrowed()
	return unread == nil && err == nil && len(keys) > 0 && len(exposed) == 0
}

func (s *Service) hasRecord() (bool, error) {
	state := s.c.Ledger.State()
	repositories, err := state.Repositories(s.c.Node.Centre)
	if err != nil {
		return false, err
	}
	for _, r := range repositories {
		if head, err := state.Head(r.GetId()); err == nil && head.GetSequence() > 0 {
			return true, nil
		}
	}
	return false, nil
}
