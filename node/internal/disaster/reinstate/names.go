package reinstate

import (
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// person is the holder of an account. Closed accounts have one too, since their acts stay in the audit log and the registry.
type person struct {
	Account  string               `json:"account"`
	FullName string               `json:"full_name,omitempty"`
	Former   []account.FormerName `json:"former_names,omitempty"`
}

// roster is the people of one lost enrolment.
type roster struct {
	people   []person
	complete bool // up to release 0.4, a profile had only the active accounts
}

func (s *Service) people() (all []person) {
	for _, a := range s.c.Accounts.List() {
		all = append(all, person{a.Name, a.FullName, s.c.Accounts.FormerNames(a.Name)})
	}
	return all
}

// rosterOf returns an empty roster while no key opens the profile.
func (s *Service) rosterOf(sealed *registrypb.Profile) roster {
	s.naming.Lock()
	defer s.naming.Unlock()
	if r, ok := s.rosters[sealed.GetSerial()]; ok {
		return r
	}

	p, _, err := s.unseal(sealed)
	if err != nil {
		return roster{}
	}
	r := roster{people: p.People, complete: len(p.People) > 0}
	if !r.complete {
		for _, a := range p.officers() {
			r.people = append(r.people, person{Account: a.Name, FullName: a.FullName})
		}
	}
	s.rosters[sealed.GetSerial()] = r
	return r
}

// OwnFormerNames returns all that are known of this centre's accounts, oldest first. The last of an enrolment has no time yet.
func (s *Service) OwnFormerNames() (all []*nodepb.FormerName) {
	code, ownSerial, _ := registry.ParseServerID(s.c.ServerID) // the node runs under it
	add := func(p person, serial uint64) {
		id := p.Account + "@" + code
		for _, f := range p.Former {
			all = append(all, &nodepb.FormerName{Id: id, Name: f.FullName, Serial: serial, UntilMillis: f.Until.UnixMilli()})
		}
		if serial != ownSerial {
			all = append(all, &nodepb.FormerName{Id: id, Name: p.FullName, Serial: serial, Last: true})
		}
	}

	profiles, _ := s.c.Ledger.State().Profiles(code) // without them accounts are shown
	for _, sealed := range profiles {
		if sealed.GetSerial() >= ownSerial {
			continue
		}
		for _, p := range s.rosterOf(sealed).people {
			add(p, sealed.GetSerial())
		}
	}
	for _, p := range s.people() {
		add(p, ownSerial)
	}
	return all
}

// neverHad reports whether a lost enrolment of this centre is known to have had no such account.
func (s *Service) neverHad(serial uint64, name string) bool {
	s.naming.Lock()
	defer s.naming.Unlock()
	r := s.rosters[serial]
	return r.complete && !slices.ContainsFunc(r.people, func(p person) bool { return p.Account == name })
}

// FormerNames returns who had some accounts, each "<account>@<code>", before their present holders. Where the holder at a lost node is not
// known the name is empty, so that nobody takes the present one for it.
func (s *Service) FormerNames(ids []string) (all []*nodepb.FormerName, _ error) {
	if len(ids) == 0 {
		return nil, nil
	}
	members, err := s.c.Ledger.State().AllMembers()
	if err != nil {
		return nil, err
	}
	enrolments := map[string][]*registrypb.Member{} // oldest first
	for _, m := range members {
		enrolments[m.GetCode()] = append(enrolments[m.GetCode()], m)
	}

	own := s.OwnFormerNames()
	for _, id := range ids {
		_, code, _ := strings.Cut(id, "@")
		known := own
		if code != s.c.Node.Centre {
			known = s.c.ReportedNames(code)
		}
		all = append(all, s.holdersOf(id, known, enrolments[code])...)
	}
	return all, nil
}

// holdersOf picks one account's names from those that are known. Each enrolment lasts until the next one begins.
func (s *Service) holdersOf(id string, known []*nodepb.FormerName, enrolments []*registrypb.Member) (all []*nodepb.FormerName) {
	name, _, _ := strings.Cut(id, "@")
	for i, m := range enrolments {
		last := &nodepb.FormerName{Id: id, Serial: m.GetSerial(), Last: true}
		for _, f := range known {
			switch {
			case f.GetId() != id || f.GetSerial() != m.GetSerial():
			case f.GetLast():
				last.Name = f.GetName()
			default:
				all = append(all, f)
			}
		}

		if i+1 < len(enrolments) && !s.neverHad(m.GetSerial(), name) {
			last.UntilMillis = enrolments[i+1].GetEnrolledAtMillis()
			all = append(all, last)
		}
	}
	return all
}
