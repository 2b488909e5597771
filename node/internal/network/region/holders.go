package region

import (
	"cmp"
	"slices"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/placement"
)

// marginKM is about how far a county lies from its city at most. A remote holder is looked for so much farther away while only the
// city's place is known.
const marginKM = 100

// proposer chooses holders for the centres of one plan.
type proposer struct {
	*facts
	plan       *registrypb.RegionPlan
	candidates map[string]placement.Candidate // the members, and the centres of the plan
	guessed    map[string]bool                // whose place is that of a superior
	table      *registry.DivisionTable
}

func (f *facts) proposer(p *registrypb.RegionPlan) *proposer {
	x := &proposer{facts: f, plan: p, candidates: map[string]placement.Candidate{}, guessed: map[string]bool{}, table: f.country}
	if table, err := f.state.RegionDivisions(p); err == nil { // else the plan's check refuses it
		x.table = table
	}

	for _, m := range f.placement.Members() {
		m.Room = -1 // which changes from hour to hour, and what is to be kept is not known yet
		x.candidates[m.Code] = m
	}
	for _, c := range p.GetCentres() {
		if !f.isMember(c.GetCode()) {
			x.candidates[c.GetCode()] = placement.Candidate{Centre: x.guess(c.GetCode()), Room: -1}
		}
	}
	return x
}

// guess says where a centre lies that has not told it yet: where the table has it, or else at its nearest superior.
func (x *proposer) guess(code string) placement.Centre {
	c := placement.Centre{Code: code, City: x.table.City(code)}
	for _, d := range slices.Backward(x.table.Path(code)) {
		known := placement.Centre{LongitudeE6: d.LongitudeE6, LatitudeE6: d.LatitudeE6}
		if x.isMember(d.Code) {
			known = x.candidates[d.Code].Centre
		}

		c.Zone = cmp.Or(c.Zone, known.Zone)
		if c.LongitudeE6 == 0 && known.LongitudeE6 != 0 {
			c.LongitudeE6, c.LatitudeE6, x.guessed[code] = known.LongitudeE6, known.LatitudeE6, d.Code != code
		}
		if d.Code == c.City { // a province's place says little of a county's
			break
		}
	}
	return c
}

// situation is that of an owner whose agreements with some holders are in force.
func (x *proposer) situation(owner string, holders []string) placement.Situation {
	s := placement.Situation{Class: x.placement.ClassNamed(x.plan.GetClass()), Owner: x.candidates[owner].Centre, OwnerThere: true}
	for _, code := range holders {
		if c, ok := x.candidates[code]; ok {
			c.Agreed = true
			s.Candidates = append(s.Candidates, c)
		}
	}
	return s
}

// proposeHolders fills in those that a plan leaves open. A centre keeps the ones that it has or is offered, and gets more until it
// meets its class as nearly as the network allows.
func (f *facts) proposeHolders(p *registrypb.RegionPlan) {
	x, load := f.proposer(p), map[string]int{}

	var open []*registrypb.RegionCentre
	for _, c := range p.GetCentres() {
		if len(c.GetHolders()) == 0 {
			known := slices.DeleteFunc(f.holders(c.GetCode(), p.GetClass()), func(code string) bool { return x.candidates[code].Code == "" })
			c.Holders, open = known[:min(len(known), registry.MaxRegionHolders)], append(open, c)
		}
		for _, holder := range c.GetHolders() {
			load[holder]++
		}
	}
	for between := range f.agreements {
		if !isListed(p, between.owner) && f.agreement(between.owner, between.holder, p.GetClass()) != nil {
			load[between.holder]++
		}
	}

	for _, c := range open {
		for _, holder := range x.propose(c, load) {
			if len(c.GetHolders()) < registry.MaxRegionHolders {
				c.Holders = append(c.Holders, holder.Code)
				load[holder.Code]++
			}
		}
		slices.Sort(c.Holders)
	}
}

// propose returns further holders for a centre. load is for how many each holds.
func (x *proposer) propose(c *registrypb.RegionCentre, load map[string]int) []placement.Candidate {
	var others []placement.Candidate
	for _, code := range x.possibleHolders(x.plan) {
		if !x.wasEnded(c.GetCode(), code) {
			others = append(others, x.candidates[code])
		}
	}
	slices.SortStableFunc(others, func(a, b placement.Candidate) int {
		return cmp.Or(cmp.Compare(x.rank(c.GetCode(), a.Code), x.rank(c.GetCode(), b.Code)), cmp.Compare(load[a.Code], load[b.Code]))
	})

	s := x.situation(c.GetCode(), c.GetHolders())
	if x.guessed[c.GetCode()] && len(c.GetHolders()) == 0 && s.Class.DistanceKM > 0 {
		cautious := s
		cautious.Class.DistanceKM += marginKM
		found := placement.Propose(cautious, others)
		if cautious.Candidates = found; len(placement.Make(cautious).Shortfalls) == 0 {
			return found
		}
	}
	return placement.Propose(s, others)
}

// wasEnded reports whether the officers of a member have declined or ended an agreement between two centres. They are not asked again
// unless the list names the holder.
func (x *proposer) wasEnded(owner, holder string) bool {
	return x.isMember(owner) && slices.ContainsFunc(x.agreements[parties{owner, holder}], (*registrypb.Agreement).GetEnded)
}

// rank puts first the holders that cost no review of their own: the owner's superiors and the centre with the CA accept with the plan,
// and the centres of the plan when they join.
func (x *proposer) rank(owner, holder string) int {
	above, _ := x.table.Of(owner)
	switch {
	case holder == above.Parent:
		return 0
	case x.table.Supervises(holder, owner), holder == x.ca.GetCode():
		return 1
	case isListed(x.plan, holder):
		return 2
	}
	return 3
}

// lacks returns what a centre's holders would leave of its class. A holder of an approved plan counts until its agreement is ended or
// declined, and one outside the plan only if that is in force.
func (x *proposer) lacks(c *registrypb.RegionCentre, isApproved bool) (all []string) {
	var holders []string
	for _, holder := range x.possibleHolders(x.plan) {
		a, isNamed := x.agreement(c.GetCode(), holder, x.plan.GetClass()), slices.Contains(c.GetHolders(), holder)
		isPlanned := isNamed && (a != nil || !isApproved)
		isAgreed := a != nil && registry.Approved(a)
		if isPlanned || isAgreed {
			holders = append(holders, holder)
		}
	}

	for _, short := range placement.Make(x.situation(c.GetCode(), holders)).Shortfalls {
		all = append(all, string(short.Lack))
	}
	return all
}
