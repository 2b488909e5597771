package region

import (
	"slices"

	"dengbei/node/internal/host/areacode"
	"dengbei/node/internal/store/assignment"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// facts are what the registry says of members, invitations and agreements, read once for a whole plan.
type facts struct {
	state     *registry.State
	placement *assignment.Facts
	country   *registry.DivisionTable // the network's table, with the listed divisions that it lacks
	ca        *registrypb.Member      // that has the CA

	newest       map[string]*registrypb.Member // server of each code, revoked or not
	invitedUntil map[string]int64              // by code, of the invitations that can still be used
	agreements   map[parties][]*registrypb.Agreement
}

type parties struct{ owner, holder string }

func (s *Service) read() (*facts, error) {
	state := s.c.Ledger.State()
	f := &facts{
		state: state, country: areacode.Beside(state.Divisions()),
		newest: map[string]*registrypb.Member{}, invitedUntil: map[string]int64{}, agreements: map[parties][]*registrypb.Agreement{},
	}

	caHolder, err := state.CAHolder()
	if err != nil {
		return nil, err
	}
	if f.ca, err = state.MemberByServerID(caHolder); err != nil {
		return nil, err
	}
	if f.placement, err = assignment.Read(&state.Reader); err != nil {
		return nil, err
	}

	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	for _, m := range members { // the newest of each code comes last
		f.newest[m.GetCode()] = m
	}

	invitations, err := state.Invitations()
	if err != nil {
		return nil, err
	}
	for _, x := range invitations {
		if code := x.GetInvite().GetCode(); x.GetUsedBySerial() == 0 && !s.c.Cluster.InvitationEnded(x) {
			f.invitedUntil[code] = max(f.invitedUntil[code], x.GetInvite().GetExpiresAtMillis())
		}
	}

	agreements, err := state.Agreements("", "")
	for _, a := range agreements {
		between := parties{a.GetOwner(), a.GetHolder()}
		f.agreements[between] = append(f.agreements[between], a)
	}
	return f, err
}

func (f *facts) isMember(code string) bool {
	return f.newest[code] != nil && registry.Active(f.newest[code])
}

// isNew reports whether a centre has never been a member.
func (f *facts) isNew(code string) bool { return f.newest[code] == nil }

// agreement returns the one that does what a plan asks of two centres, or nil.
func (f *facts) agreement(owner, holder, class string) *registrypb.Agreement {
	return registry.RegionAgreement(f.agreements[parties{owner, holder}], class, f.state.NowMillis())
}

// holders returns the centres with which an owner has such an agreement, by code.
func (f *facts) holders(owner, class string) (codes []string) {
	for between := range f.agreements {
		if between.owner == owner && f.agreement(owner, between.holder, class) != nil {
			codes = append(codes, between.holder)
		}
	}
	slices.Sort(codes)
	return codes
}

// name returns that of a division, which may be one that only a plan knows.
func (f *facts) name(p *registrypb.RegionPlan, code string) string {
	for _, c := range p.GetCentres() {
		if c.GetCode() == code && c.GetName() != "" {
			return c.GetName()
		}
	}
	return f.country.Name(code)
}
