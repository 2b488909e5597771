package offsite

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
	"dengbei/replication/placement"
)

// PlacementServer says who keeps the copies of this centre, and changes the rules by which that is decided.
type PlacementServer struct {
	nodepb.UnimplementedPlacementServer
	*Service
}

// Plan shows the plan for each repository of this centre in which something is.
func (s PlacementServer) Plan(ctx context.Context, req *nodepb.PlanRequest) (*nodepb.PlanReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	plans, err := s.Plans(true)
	reply := &nodepb.PlanReply{Repositories: plans}
	if err == nil && req.GetCandidates() {
		reply.Candidates, err = s.candidates()
	}
	return reply, err
}

// Plans returns the plan for each repository of this centre in which something is. cures also looks for centres that an agreement could help
// with, which takes longer.
func (s *Service) Plans(cures bool) (out []*nodepb.RepositoryPlan, err error) {
	plans, err := s.plans(cures)
	for _, p := range plans {
		out = append(out, p.RepositoryPlan)
	}
	return out, err
}

func (s *Service) plans(cures bool) ([]planned, error) {
	state := s.ledger.State()
	repositories, err := state.Repositories(s.cfg.Centre)
	if err != nil || len(repositories) == 0 {
		return nil, err
	}
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return nil, err
	}
	var all *carrier.Inventory
	var beforeSplit map[string]bool
	var out []planned
	for _, r := range repositories {
		p, err := s.plan(facts, r)
		if err != nil {
			return nil, err
		}
		if p.GetSequence() == 0 {
			continue // empty
		}
		if cures || p.GetClass().GetMedia() > 0 {
			if all == nil {
				if all, err = s.AllCarriers(); err != nil {
					return nil, err
				}
				if beforeSplit, err = s.SetsBeforeSplit(all); err != nil {
					return nil, err
				}
				all = all.Only(isIndexed)
			}
			p.Sets = setsOf(all, r.GetId())
		}
		lacks := []*nodepb.PlanShortfall{
			lackOfMedia(p.forRecords(), beforeSplit, time.Now()), lackOfCertificates(p.RepositoryPlan, s.cfg.Current().CertificateCopies),
		}
		for _, short := range lacks {
			if short != nil {
				p.Shortfalls = append(p.Shortfalls, short)
			}
		}
		if cures && len(p.GetShortfalls()) > 0 {
			help := facts.Cures(p.situation)
			for _, x := range p.GetShortfalls() {
				if x.GetLack() != string(placement.LackMedium) && x.GetLack() != lackCertificates {
					x.Cures = help
				}
			}
		}
		out = append(out, p)
	}
	return out, nil
}

// plan chooses among the centres and the holders by media. The centre's own carriers are left to the caller.
func (s *Service) plan(facts *assignment.Facts, r *registrypb.Repository) (p planned, err error) {
	if p.situation, err = facts.Situation(r); err != nil {
		return p, err
	}
	if p.media, err = s.mediaCopies(r, time.Now()); err != nil {
		return p, err
	}
	for _, c := range p.media {
		p.situation.ByMedia = append(p.situation.ByMedia, c.MediaHolder)
	}
	p.RepositoryPlan = planOf(p.situation, facts.Class(r))
	p.needed, err = s.neededSequence(r.GetId())
	p.needed = min(p.needed, p.GetSequence()) // a backup may have come meanwhile
	return p, err
}

func planOf(s placement.Situation, class *registrypb.ProtectionClass) *nodepb.RepositoryPlan {
	plan := placement.Make(s)
	p := &nodepb.RepositoryPlan{Repository: s.Repository, Class: class, Sequence: s.Sequence, SizeBytes: uint64(s.SizeBytes), Warnings: plan.Warnings,
		MoveBytes: uint64(plan.MoveBytes)}
	for _, c := range plan.Choices {
		p.Copies = append(p.Copies, &nodepb.PlannedCopy{Centre: c.Centre, Role: string(c.Role), Sequence: c.Sequence, MoveBytes: uint64(c.MoveBytes),
			DistanceKm: int32(c.Km), Remote: c.Remote, Reason: c.Reason})
	}
	for _, x := range plan.Shortfalls {
		p.Shortfalls = append(p.Shortfalls, &nodepb.PlanShortfall{Lack: string(x.Lack), Have: uint32(x.Have), Want: uint32(x.Want), Text: x.Text})
	}
	return p
}

// setsOf returns the sets of carriers that have something of a repository.
func setsOf(all *carrier.Inventory, repository string) (out []*nodepb.CarrierSet) {
	for _, name := range all.Sets(repository) {
		set := &nodepb.CarrierSet{Set: name, Sequence: all.Covered(repository, name).Manifest - 1, OtherMedium: true}
		for _, e := range all.Entries() {
			if e.Repository == repository && e.Set == name && e.Sound() {
				set.WrittenAtMillis = max(set.WrittenAtMillis, e.Written.UnixMilli())
				set.OtherMedium = set.OtherMedium && e.Medium != carrier.Drive
			}
		}
		if set.GetSequence() > 0 {
			out = append(out, set)
		}
	}
	return out
}

// lackOfMedia returns what a class misses on carriers, or nil.
func lackOfMedia(p *nodepb.RepositoryPlan, beforeSplit map[string]bool, now time.Time) *nodepb.PlanShortfall {
	class, have := p.GetClass(), uint32(0)
	for _, s := range p.GetSets() {
		if setObstacle(p, s, beforeSplit[s.GetSet()], now) == "" {
			have++
		}
	}
	if have >= class.GetMedia() {
		return nil
	}
	x := &nodepb.PlanShortfall{Lack: string(placement.LackMedium), Have: have, Want: class.GetMedia()}
	x.Text = shortfall(p, x).Text
	return x
}

const lackCertificates = "certificates"

// lackOfCertificates says that fewer centres hold a repository than this one waits for before it makes a certificate, or returns nil.
func lackOfCertificates(p *nodepb.RepositoryPlan, wanted int) *nodepb.PlanShortfall {
	holders := 0
	for _, c := range p.GetCopies() {
		if c.GetRole() == string(placement.Holds) {
			holders++
		}
	}
	if holders >= wanted {
		return nil
	}
	x := &nodepb.PlanShortfall{Lack: lackCertificates, Have: uint32(holders), Want: uint32(wanted)}
	x.Text = shortfall(p, x).Text
	return x
}

// HoldersOf returns how many centres are to hold a record now.
func (s *Service) HoldersOf(rec *registrypb.Record) (count int, err error) {
	state := s.ledger.State()
	r, err := state.Repository(rec.GetRepository())
	if err != nil {
		return 0, err
	}
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return 0, err
	}
	plan, err := facts.Plan(r)
	for _, c := range plan.Choices {
		if c.Role == placement.Holds {
			count++
		}
	}
	return count, err
}

// shortfall returns the message of one shortfall of a plan.
func shortfall(p *nodepb.RepositoryPlan, x *nodepb.PlanShortfall) *message.Message {
	have, want := fmt.Sprint(x.GetHave()), fmt.Sprint(x.GetWant())
	switch placement.Lack(x.GetLack()) {
	case placement.LackCopies:
		return message.Worded(x.GetText(), "protection.copies", "n", have, "want", want)
	case placement.LackPlaces:
		copies := want
		for _, other := range p.GetShortfalls() {
			if placement.Lack(other.GetLack()) == placement.LackCopies {
				copies = fmt.Sprint(other.GetHave())
			}
		}
		return message.Worded(x.GetText(), "protection.places", "n", copies, "places", have)
	case placement.LackRemote:
		return message.Worded(x.GetText(), "protection.remote", "n", have, "want", want)
	case placement.LackMedium:
		return message.New("protection.media", "n", have, "want", want, "days", fmt.Sprint(p.GetClass().GetMediaDays()))
	case lackCertificates:
		return message.New("protection.certificates", "n", have, "want", want)
	}
	return &message.Message{Text: x.GetText()}
}

// lacking says in one text what a repository misses of its class.
func lacking(p *nodepb.RepositoryPlan) error {
	var what error = message.New("protection.not_met", "class", p.GetClass().GetName())
	var cures []string
	separator := ": "
	for _, x := range p.GetShortfalls() {
		what, separator = fmt.Errorf("%w%s%w", what, separator, shortfall(p, x)), "; "
		if len(x.GetCures()) > 0 {
			cures = x.GetCures()
		}
	}
	if len(cures) > 0 {
		what = fmt.Errorf("%w; %w", what, message.New("protection.agreement_helps", "centres", strings.Join(cures, " or ")))
	}
	return what
}

// DueCopies are repositories of this centre that the centres with an agreement cannot protect as their class wants.
// It leaves out what is acknowledged.
func (s *Service) DueCopies(now, _ time.Time) (items []*nodepb.DueItem, _ error) {
	warnings, err := s.warnings(true, now)
	for _, w := range warnings {
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "copies", Subject: w.repository}, w.what))
	}
	return items, err
}

// FallShort is [Service.DueCopies] for the alarms of the node.
func (s *Service) FallShort() (alarms []error, _ error) {
	warnings, err := s.warnings(false, time.Now())
	for _, w := range warnings {
		alarms = append(alarms, fmt.Errorf("%w: %w: %w", message.New("about.repository", "repository", w.repository), w.what,
			message.New("protection.see_plan")))
	}
	return alarms, err
}

// Protection shows the rules in force, and those that one officer has prepared.
func (s PlacementServer) Protection(ctx context.Context, _ *nodepb.ProtectionRequest) (*nodepb.ProtectionReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.protection()
}

func (s *Service) protection() (*nodepb.ProtectionReply, error) {
	state := s.ledger.State()
	rules, err := state.Protection()
	if err != nil {
		return nil, err
	}
	prepared, err := state.ProtectionOrder()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if now := s.ledger.Now().UnixMilli(); state.StillPrepared(prepared, now) {
		prepared.ExpiresAtMillis = state.PreparedUntil(prepared, now) // people go by the clock
	} else {
		prepared = nil
	}
	return &nodepb.ProtectionReply{Protection: rules, Prepared: prepared}, nil
}

// Prepare registers an officer's wish for other rules.
func (s PlacementServer) Prepare(ctx context.Context, req *nodepb.PrepareProtectionRequest) (*nodepb.ProtectionReply, error) {
	if err := registry.CheckProtection(req.GetProtection()); err != nil {
		return nil, err
	}
	if strings.TrimSpace(req.GetReason()) == "" {
		return nil, fmt.Errorf("other rules of protection without a reason: the officer who decides must know why: %w", rpc.ErrInvalid)
	}
	c := &registrypb.PrepareProtection{Id: make([]byte, 16), Reason: strings.TrimSpace(req.GetReason()), Officer: call.AccountOf(rpc.CallerOf(ctx).Subject),
		ExpiresAtMillis: s.ledger.Date().Add(s.cfg.CancellationValid).UnixMilli(),
		Protection: &registrypb.Protection{Classes: req.GetProtection().GetClasses(), PatienceSeconds: req.GetProtection().GetPatienceSeconds(),
			CountersignDisposal: req.GetProtection().CountersignDisposal}}
	rand.Read(c.Id)
	return s.changeProtection(ctx, func() (_ *registrypb.Command, err error) {
		c.By, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.ProtectionStatement(origin, c) })
		return &registrypb.Command{Kind: &registrypb.Command_PrepareProtection{PrepareProtection: c}}, err
	})
}

// Decide takes the decision of another officer: the rules hold from then on.
func (s PlacementServer) Decide(ctx context.Context, req *nodepb.DecideProtectionRequest) (*nodepb.ProtectionReply, error) {
	c := &registrypb.DecideProtection{Id: req.GetId(), Officer: call.AccountOf(rpc.CallerOf(ctx).Subject)}
	return s.changeProtection(ctx, func() (_ *registrypb.Command, err error) {
		c.By, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.ProtectionDecisionStatement(origin, c) })
		return &registrypb.Command{Kind: &registrypb.Command_DecideProtection{DecideProtection: c}}, err
	})
}

// changeProtection proposes half of a change of the rules, which only the centre with the CA can sign.
func (s *Service) changeProtection(ctx context.Context, half func() (*registrypb.Command, error)) (*nodepb.ProtectionReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if _, err := s.cluster.CA(ctx); err != nil {
		return nil, err
	}
	c, err := half()
	if err != nil {
		return nil, err
	}
	if _, err := s.ledger.ProposeOne(ctx, c); err != nil {
		return nil, err
	}
	return s.protection()
}

// DueProtection is a change of the rules that waits for another officer of this centre, which has the CA.
func (s *Service) DueProtection(_, _ time.Time) ([]*nodepb.DueItem, error) {
	if s.cluster.CAHolder() != s.serverID {
		return nil, nil
	}
	r, err := s.protection()
	c := r.GetPrepared()
	if err != nil || c == nil {
		return nil, err
	}
	return []*nodepb.DueItem{call.Remind(&nodepb.DueItem{Kind: "protection", Subject: s.cfg.Centre, SinceMillis: c.GetPreparedAtMillis()},
		message.New("due.protection", "name", c.GetOfficer()))}, nil
}
