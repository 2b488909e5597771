package region

import (
	"context"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// The states of a description.
const (
	waits     = "waits"
	approved  = "approved"
	declined  = "declined"
	withdrawn = "withdrawn"
	lapsed    = "lapsed"
)

func (f *facts) stateOf(r *registrypb.Region) string {
	sameServer := f.isMember(r.GetSuperior()) && f.newest[r.GetSuperior()].GetSerial() == r.GetSerial()
	switch {
	case r.GetDeclinedBy() == r.GetSuperior():
		return withdrawn
	case r.GetDeclinedBy() != "":
		return declined
	case r.GetDecidedAtMillis() != 0:
		return approved
	case !sameServer:
		return lapsed
	}
	return waits
}

// List returns this centre's description, and those that wait for it.
func (s Server) List(ctx context.Context, req *nodepb.ListRegionsRequest) (*nodepb.ListRegionsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	f, err := s.read()
	if err != nil {
		return nil, err
	}
	all, err := f.state.Regions()
	if err != nil {
		return nil, err
	}

	reply := &nodepb.ListRegionsReply{}
	for _, r := range all {
		isOwn, hasCA := r.GetSuperior() == s.c.Centre, f.ca.GetCode() == s.c.Centre
		wanted := isOwn || f.stateOf(r) == waits
		if req.GetSuperior() != "" {
			wanted = r.GetSuperior() == req.GetSuperior()
		}
		if wanted && (isOwn || hasCA) {
			reply.Regions = append(reply.Regions, f.status(r))
		}
	}
	return reply, nil
}

// statusOf returns how a superior's description stands now.
func (s *Service) statusOf(superior string) (*nodepb.RegionStatus, error) {
	f, err := s.read()
	if err != nil {
		return nil, err
	}
	r, err := f.state.Region(superior)
	if err != nil {
		return nil, err
	}
	return f.status(r), nil
}

func (f *facts) status(r *registrypb.Region) *nodepb.RegionStatus {
	v := &nodepb.RegionStatus{
		Superior: r.GetSuperior(), Id: r.GetId(), Plan: r.GetPlan(), State: f.stateOf(r), DescribedAtMillis: r.GetDescribedAtMillis(),
		Rows: f.rows(r.GetPlan(), f.stateOf(r) == approved),
	}
	if v.GetState() == waits {
		v.WaitsFor = f.ca.GetCode()
	}
	return v
}

// rows says how far each centre of a plan has got. Its agreements are registered once it is approved.
func (f *facts) rows(p *registrypb.RegionPlan, isApproved bool) (rows []*nodepb.RegionRow) {
	x := f.proposer(p)
	for _, c := range p.GetCentres() {
		code := c.GetCode()
		row := &nodepb.RegionRow{Code: code, Name: f.name(p, code), State: "uninvited", Lacks: x.lacks(c, isApproved)}
		switch {
		case f.isMember(code):
			row.State = "member"
		case !f.isNew(code):
			row.State = "former"
		case f.invitedUntil[code] != 0:
			row.State, row.InvitedUntilMillis = "invited", f.invitedUntil[code]
		}

		for _, holder := range c.GetHolders() {
			row.Holders = append(row.Holders, f.holderStatus(p, code, holder))
		}
		rows = append(rows, row)
	}
	return rows
}

func (f *facts) holderStatus(p *registrypb.RegionPlan, owner, holder string) *nodepb.RegionHolder {
	h := &nodepb.RegionHolder{Code: holder, Name: f.name(p, holder), State: "in_force"}
	a := f.agreement(owner, holder, p.GetClass())
	if a == nil {
		h.State = "none"
	}
	for _, party := range []string{owner, holder} {
		if registry.WaitsFor(a, party) {
			h.State, h.WaitsFor = waits, append(h.WaitsFor, party)
		}
	}
	return h
}

// Due reminds the centre with the CA of the descriptions that wait for it.
func (s *Service) Due(_, _ time.Time) (items []*nodepb.DueItem, _ error) {
	state := s.c.Ledger.State()
	if s.c.Cluster.CAHolder() != registry.ServerID(s.c.Centre, s.c.Serial) {
		return nil, nil
	}
	all, err := state.Regions()
	if err != nil {
		return nil, err
	}

	for _, r := range all {
		superior, _ := state.Member(r.GetSuperior()) // without it the description has lapsed
		if r.GetDecidedAtMillis() == 0 && superior.GetSerial() == r.GetSerial() {
			item := &nodepb.DueItem{Kind: "region", Subject: r.GetId(), Target: r.GetSuperior(), SinceMillis: r.GetDescribedAtMillis()}
			items = append(items, call.Remind(item, message.New("due.region", "centre", r.GetSuperior(), "code", r.GetSuperior())))
		}
	}
	return items, nil
}
