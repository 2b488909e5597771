package region

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/areacode"
	"dengbei/node/internal/host/clip"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// defaultValid gives ten counties the time to set their machines up.
const defaultValid = 14 * 24 * time.Hour

// Preview turns a list into a plan. The same list gives the same plan while members, invitations and agreements stay as they are, so
// a command that is repeated finds its review.
func (s Server) Preview(ctx context.Context, req *nodepb.PreviewRegionRequest) (*nodepb.PreviewRegionReply, error) {
	lines, err := parseList(req.GetList())
	if err != nil {
		return nil, err
	}
	if err := s.catchUp(ctx); err != nil {
		return nil, err
	}
	f, err := s.read()
	if err != nil {
		return nil, err
	}

	p, err := s.planOf(f, lines, req)
	if err != nil {
		return nil, err
	}
	f.proposeHolders(p)
	if err := s.checkPlan(ctx, p); err != nil {
		return nil, err
	}

	reply := &nodepb.PreviewRegionReply{Plan: p, Rows: f.rows(p, false)}
	if len(registry.Invitees(p)) > 0 && f.ca.GetCode() != s.c.Centre {
		reply.WaitsFor = f.ca.GetCode()
	}

	last, err := f.state.Region(s.c.Centre)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	isAsked := reply.GetWaitsFor() != "" && !req.GetAgain() && last != nil && f.stateOf(last) == waits && proto.Equal(last.GetPlan(), p)

	// Another plan that waits could still be approved, and one with other centres would hide how far these have got.
	replaces := last != nil && (f.stateOf(last) == waits || !slices.Equal(codesOf(last.GetPlan()), codesOf(p)))
	reply.Changes = !isAsked && (replaces || f.wouldChange(p, s.c.Centre))
	return reply, nil
}

// planOf returns the plan of a list, with only the holders that it names.
func (s *Service) planOf(f *facts, lines []line, req *nodepb.PreviewRegionRequest) (*registrypb.RegionPlan, error) {
	p := &registrypb.RegionPlan{Class: cmp.Or(req.GetClass(), storage.DefaultClass)}
	for _, l := range lines {
		c, err := s.centreOf(f, l)
		if err != nil {
			return nil, err
		}
		if isListed(p, c.GetCode()) {
			return nil, l.refuse(message.New("region.twice", "centre", c.GetCode()))
		}

		c.Invite = f.isNew(c.GetCode()) && (req.GetAgain() || f.invitedUntil[c.GetCode()] == 0)
		if c.GetInvite() {
			p.ValidSeconds = cmp.Or(req.GetValidSeconds(), int64(defaultValid/time.Second))
		}
		p.Centres = append(p.Centres, c)
	}

	for i, l := range lines {
		c := p.GetCentres()[i]
		for _, word := range l.holders {
			holder, why := f.holderOf(p, word)
			if why == nil && (holder == c.GetCode() || slices.Contains(c.GetHolders(), holder)) {
				why = message.New("region.twice", "centre", holder)
			}
			if why != nil {
				return nil, l.refuse(why)
			}
			c.Holders = append(c.Holders, holder)
		}
	}
	return p, nil
}

func codesOf(p *registrypb.RegionPlan) (codes []string) {
	for _, c := range p.GetCentres() {
		codes = append(codes, c.GetCode())
	}
	slices.Sort(codes)
	return codes
}

func isListed(p *registrypb.RegionPlan, code string) bool {
	return slices.ContainsFunc(p.GetCentres(), func(c *registrypb.RegionCentre) bool { return c.GetCode() == code })
}

// centreOf returns the centre that a line is about, with what the table of divisions needs to enter it.
func (s *Service) centreOf(f *facts, l line) (*registrypb.RegionCentre, error) {
	isBelow := func(code string) bool { return code == s.c.Centre || f.country.Supervises(s.c.Centre, code) }
	hasCA := f.ca.GetCode() == s.c.Centre

	var named []string
	for _, d := range f.country.All() {
		if d.InUse() && d.Name == l.name && isBelow(d.Code) {
			named = append(named, d.Code)
		}
	}

	c := &registrypb.RegionCentre{Code: l.code}
	if l.code == "" {
		if len(named) != 1 {
			return nil, l.refuse(message.New("region.needs_code", "value", shown(l.name)))
		}
		c.Code = named[0]
	}

	switch d, unlisted := f.country.Of(c.GetCode()); {
	case unlisted != nil && (l.name == "" || len(l.code) != len(s.c.Centre)):
		return nil, l.refuse(message.New("region.needs_name", "value", shown(l.code)))
	case unlisted != nil && len(named) > 0 && (named[0][:4] == l.code[:4] || f.country.Name(l.code[:4]+"00") == ""): // other cities may share a name
		return nil, l.refuse(message.New("region.other_code", "known", l.name, "code", named[0], "value", shown(l.code)))
	case unlisted != nil: // such as a development zone
		c.Name, c.Parent = l.name, s.c.Centre
		if city := l.code[:4] + "00"; f.country.Name(city) != "" && (hasCA || isBelow(city)) {
			c.Parent = city
			c.ParentName, _, _ = areacode.Entry(f.state.Divisions(), city)
		}
	case l.name != "" && l.name != d.Name:
		return nil, l.refuse(message.New("region.other_name", "code", d.Code, "known", d.Name, "value", shown(l.name)))
	case !hasCA && !isBelow(d.Code):
		return nil, l.refuse(message.New("region.outside", "centre", d.Code))
	case !f.isNew(d.Code) && !f.isMember(d.Code):
		return nil, l.refuse(message.New("region.former", "centre", d.Code))
	default:
		c.Name, c.Parent, c.ParentName = areacode.Entry(f.state.Divisions(), d.Code)
	}
	return c, nil
}

// holderOf returns the code of the member, or of the centre in a plan, that a code or a name stands for.
func (f *facts) holderOf(p *registrypb.RegionPlan, word string) (string, *message.Message) {
	var named []string
	for _, code := range f.possibleHolders(p) {
		if word == code || word == f.name(p, code) {
			named = append(named, code)
		}
	}

	switch len(named) {
	case 0:
		return "", message.New("region.no_holder", "value", shown(word))
	case 1:
		return named[0], nil
	}
	return "", message.New("region.needs_code", "value", shown(word))
}

// possibleHolders returns the members and the centres of a plan, by code.
func (f *facts) possibleHolders(p *registrypb.RegionPlan) (codes []string) {
	for code := range f.newest {
		if f.isMember(code) {
			codes = append(codes, code)
		}
	}
	for _, c := range p.GetCentres() {
		codes = append(codes, c.GetCode())
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// shown cuts what somebody has typed to a length that fits an error.
func shown(text string) string { return fmt.Sprintf("%q", clip.Bytes(text, 120)) }

// wouldChange reports whether registering a plan would invite a centre, or would propose, withdraw or accept an agreement.
func (f *facts) wouldChange(p *registrypb.RegionPlan, superior string) bool {
	for _, c := range p.GetCentres() {
		isDropped := func(holder string) bool { return !slices.Contains(c.GetHolders(), holder) }
		withdraws := f.isNew(c.GetCode()) && slices.ContainsFunc(f.holders(c.GetCode(), p.GetClass()), isDropped)
		if c.GetInvite() || withdraws {
			return true
		}

		for _, holder := range c.GetHolders() {
			if a := f.agreement(c.GetCode(), holder, p.GetClass()); a == nil || registry.WaitsFor(a, superior) {
				return true
			}
		}
	}
	return false
}
