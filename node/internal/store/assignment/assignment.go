// Package assignment tells from the registry who keeps which repository.
//
// Nobody registers that: every centre computes it from its own replica, and comes to the same as the others once it has the same entries. A
// centre that sleeps holds up nobody, and finds out what has become of it when it wakes.
package assignment

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/placement"
)

// Facts are what the registry says about centres and agreements at one moment. They are read once for many repositories.
type Facts struct {
	registry   *registry.Reader
	now        int64
	protection *registrypb.Protection
	newest     map[string]*registrypb.Member // enrolment of each code, revoked or not
	declared   map[string]*registrypb.Declaration
	silent     map[string]*registrypb.Silence
	agreements []*registrypb.Agreement
	divisions  *registry.DivisionTable
	memo       *memo // nil without a [Cache]
}

// Read gathers the facts.
func Read(r *registry.Reader) (*Facts, error) {
	f := &Facts{registry: r, now: r.NowMillis(), divisions: r.Divisions(), newest: map[string]*registrypb.Member{}}
	members, err := r.AllMembers()
	if err != nil {
		return nil, err
	}
	for _, m := range members { // the newest enrolment of each comes last
		f.newest[m.GetCode()] = m
	}
	if f.protection, err = r.Protection(); err != nil {
		return nil, err
	}
	if f.declared, err = r.Declarations(); err != nil {
		return nil, err
	}
	if f.silent, err = r.Silences(); err != nil {
		return nil, err
	}
	f.agreements, err = r.Agreements("", "")
	return f, err
}

// Class returns what the copies of a repository have to be.
func (f *Facts) Class(r *registrypb.Repository) *registrypb.ProtectionClass {
	return registry.ClassOf(f.protection, r.GetClass())
}

// ClassNamed returns what a protection class asks of a placement.
func (f *Facts) ClassNamed(name string) placement.Class {
	return classOf(registry.ClassOf(f.protection, name))
}

// Situation returns what the choice of holders for a repository rests on.
func (f *Facts) Situation(r *registrypb.Repository) (placement.Situation, error) {
	s := placement.Situation{Repository: r.GetId(), Class: classOf(f.Class(r)), Owner: f.centre(r.GetOwner()), OwnerThere: f.ownerThere(r.GetOwner())}
	head, err := f.registry.Head(r.GetId())
	if err != nil && !errors.Is(err, registry.ErrNotFound) { // else it is empty
		return s, err
	}
	s.Sequence, s.SizeBytes = head.GetSequence(), int64(head.GetSizeBytes())
	standings, err := f.registry.CopyStandings(r.GetId())
	if err != nil {
		return s, err
	}

	found := map[string]*placement.Candidate{}
	for _, a := range f.agreements {
		m := f.newest[a.GetHolder()] // nil if it has joined while the facts were read
		if a.GetOwner() != r.GetOwner() || !registry.InForce(a, f.now) || !registry.Covers(a, r.GetClass()) || m == nil || !registry.Active(m) {
			continue
		}
		if found[a.GetHolder()] == nil {
			c := f.candidate(m)
			found[c.Code] = &c
		}
		found[a.GetHolder()].Agreed = true
	}

	for _, x := range standings {
		m := f.newest[x.Centre]
		if x.Centre == r.GetOwner() || x.Fault == registry.CopyRevoked || m == nil { // or it has joined since the facts were read
			continue
		}
		if found[x.Centre] == nil {
			c := f.candidate(m)
			found[c.Code] = &c
		}
		describeCopy(found[x.Centre], x)
	}

	for _, c := range found {
		s.Candidates = append(s.Candidates, *c)
	}
	slices.SortFunc(s.Candidates, func(a, b placement.Candidate) int { return cmp.Compare(a.Code, b.Code) })
	return s, nil
}

// describeCopy enters the standing of a candidate's copy. The plan counts no silent or doubted copy, but must know what it should have.
func describeCopy(c *placement.Candidate, x registry.CopyStanding) {
	if x.Fault == registry.CopyPastOrder {
		return
	}
	c.Sequence, c.SizeBytes = x.Receipt.GetManifestSequence(), int64(x.Receipt.GetSizeBytes())

	switch {
	case x.Fault == registry.CopyIncomplete && c.Agreed && !c.Draining:
		c.Sequence = 0 // it keeps its place, since a repair moves less than a new copy
	case x.Fault == registry.CopyIncomplete || x.Fault == registry.CopyDoubted:
		c.Doubted = true
	}
}

// Plan says who keeps a repository.
func (f *Facts) Plan(r *registrypb.Repository) (placement.Plan, error) {
	s, err := f.Situation(r)
	if err != nil {
		return placement.Plan{}, fmt.Errorf("plan for %s: %w", r.GetId(), err)
	}
	return placement.Make(s), nil
}

// Cures returns the centres of which an agreement with any one would bring a repository nearer to its class, the best first.
func (f *Facts) Cures(s placement.Situation) []string {
	return placement.Cures(s, slices.DeleteFunc(f.Members(), func(m placement.Candidate) bool {
		agreed := slices.ContainsFunc(s.Candidates, func(c placement.Candidate) bool { return c.Code == m.Code && c.Agreed })
		return m.Code == s.Owner.Code || agreed
	}))
}

// Members returns every active centre as a candidate without an agreement, by code.
func (f *Facts) Members() (all []placement.Candidate) {
	for _, code := range slices.Sorted(maps.Keys(f.newest)) {
		if m := f.newest[code]; registry.Active(m) {
			all = append(all, f.candidate(m))
		}
	}
	return all
}

// Kept is a repository that a centre keeps for another one.
type Kept struct {
	*registrypb.Repository
	Agreed bool // under an agreement in force; else it keeps what it has, and gets nothing new
}

// At returns what a centre keeps for others, by repository.
func (f *Facts) At(centre string) ([]Kept, error) {
	return f.at(centre, func(role placement.Role) bool { return role != placement.Spare })
}

// Left returns the repositories of others of which a centre still has a copy, whole or not, that nobody counts on.
func (f *Facts) Left(centre string) ([]Kept, error) {
	all, err := f.at(centre, func(role placement.Role) bool { return role == placement.Spare })
	var out []Kept
	for _, k := range all {
		standings, err := f.registry.CopyStandings(k.GetId())
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(standings, func(x registry.CopyStanding) bool { return x.Centre == centre && x.Fault != registry.CopyRevoked }) {
			out = append(out, k)
		}
	}
	return out, err
}

func (f *Facts) at(centre string, want func(placement.Role) bool) ([]Kept, error) {
	var owners []string
	for _, a := range f.agreements {
		if a.GetHolder() == centre && registry.Approved(a) && !slices.Contains(owners, a.GetOwner()) {
			owners = append(owners, a.GetOwner())
		}
	}
	var out []Kept
	for _, owner := range owners {
		repositories, err := f.repositories(owner)
		if err != nil {
			return nil, err
		}
		for _, r := range repositories {
			p, err := f.planned(r)
			if err != nil {
				return nil, err
			}
			i := slices.IndexFunc(p.candidates, func(c placement.Candidate) bool { return c.Code == centre })
			if i >= 0 && want(p.plan.Of(centre)) {
				out = append(out, Kept{r, p.candidates[i].Agreed})
			}
		}
	}
	slices.SortFunc(out, func(a, b Kept) int { return cmp.Compare(a.GetId(), b.GetId()) })
	return out, nil
}

// ownerThere reports whether an owner's own copy counts. One that was lost has as long to come back as one that is silent: while it recovers,
// the line is for that.
func (f *Facts) ownerThere(code string) bool {
	m := f.newest[code]
	if registry.Active(m) {
		return !f.givenUp(m)
	}
	return m.GetRemovedBy() == "" && uint64(f.now-m.GetRevokedAtMillis())/1000 < f.protection.GetPatienceSeconds()
}

func (f *Facts) givenUp(m *registrypb.Member) bool {
	s := f.silent[m.GetCode()]
	return s.GetSerial() == m.GetSerial() && s.GetGivenUpAtMillis() != 0
}

func (f *Facts) candidate(m *registrypb.Member) placement.Candidate {
	c := placement.Candidate{Centre: f.centre(m.GetCode()), Room: -1, Silent: f.givenUp(m), Draining: m.GetDrainingSinceMillis() != 0}
	if d := f.declared[m.GetCode()]; d.GetDeclaredAtMillis() != 0 {
		c.Room = int64(min(d.GetRoomBytes(), 1<<62))
	}
	return c
}

func (f *Facts) centre(code string) placement.Centre {
	d := f.declared[code]
	if d == nil { // it is no member now
		m := f.newest[code]
		x := m.GetDomain()
		d = &registrypb.Declaration{LongitudeE6: m.GetLongitudeE6(), LatitudeE6: m.GetLatitudeE6(), Site: x.GetSite(), Power: x.GetPower(),
			Array: x.GetArray(), Administrator: x.GetAdministrator()}
	}
	return centreOf(f.divisions, code, d)
}

// ByMedia returns the holder of an agreement by media, with its newest receipt, which may be nil. Its city is that of the built-in table.
func ByMedia(a *registrypb.Agreement, x *registrypb.Receipt) placement.MediaHolder {
	h := a.GetByMedia()
	d := &registrypb.Declaration{LongitudeE6: h.GetLongitudeE6(), LatitudeE6: h.GetLatitudeE6(), HazardZone: h.GetHazardZone(), Site: cmp.Or(h.GetSite(), h.GetName())}
	return placement.MediaHolder{
		Candidate: placement.Candidate{Centre: centreOf(registry.BuiltinDivisions(), a.GetHolder(), d), Sequence: x.GetManifestSequence(), SizeBytes: int64(x.GetSizeBytes())},
		Verified:  registry.FormatTime(x.GetVerifiedAtMillis()),
	}
}

func centreOf(divisions *registry.DivisionTable, code string, d *registrypb.Declaration) placement.Centre {
	return placement.Centre{Code: code, City: divisions.City(code), LongitudeE6: d.GetLongitudeE6(), LatitudeE6: d.GetLatitudeE6(), Zone: d.GetHazardZone(),
		Domains: map[placement.Domain]string{placement.Site: d.GetSite(), placement.Power: d.GetPower(), placement.Array: d.GetArray(),
			placement.Administrator: d.GetAdministrator()}}
}

func classOf(c *registrypb.ProtectionClass) placement.Class {
	out := placement.Class{Name: c.GetName(), Copies: int(c.GetCopies()), Remote: int(c.GetRemote()), DistanceKM: int(c.GetDistanceKm()),
		OtherCity: c.GetOtherCity(), OtherZone: c.GetOtherZone()}
	for _, d := range c.GetApart() {
		out.Apart = append(out.Apart, placement.Domain(d))
	}
	return out
}
