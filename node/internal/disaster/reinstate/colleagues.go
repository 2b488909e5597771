package reinstate

import (
	"slices"
	"strings"
	"time"

	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// The registry tells two officers apart by their accounts, which mean the same only on one server. An officer of a lost or merged
// centre's server may have another account here.

// HasPredecessor reports whether this server replaces another, or has taken a centre over. What cannot be found out counts as yes.
func (s *Service) HasPredecessor() bool {
	earlier, err := s.earlier()
	return err != nil || len(earlier) > 0 || len(s.c.Ledger.State().Kept(s.c.Node.Centre)) > 1
}

// CheckColleague refuses the holder of an account, unless she is known not to be the officer who took a first step at some instant.
// first is "<account>@<code>". A step that was taken on this server is left to the registry, and so is one under the same account.
func (s *Service) CheckColleague(name, first string, atMillis int64) error {
	server, err := s.predecessorAt(first, atMillis)
	if server == nil || first == name+"@"+s.c.Node.Centre {
		return err
	}
	staff, recorded, err := s.staffOf(server)
	if err != nil {
		return err
	}

	firstAccount, _, _ := strings.Cut(first, "@")
	preparer, _ := staff.nameAt(firstAccount, atMillis)
	holderThen, existed := staff.nameAt(name, atMillis)
	caller, _ := s.c.Accounts.Get(name)
	_, kept := s.c.Accounts.Get(firstAccount)

	switch {
	case caller.FullName != "" && caller.FullName == holderThen && name != firstAccount: // even if the two have the same name
		return nil
	case account.SimilarNames(caller.FullName, preparer):
		return message.New("colleague.same_person", "name", first).Wrap(rpc.ErrState)
	case caller.FullName != "" && preparer != "":
		return nil
	case kept && (existed || !recorded): // without full names, only the accounts say who is who
		return nil
	}
	return message.New("colleague.unknown", "name", first).Wrap(rpc.ErrState)
}

// PresentAccount returns the account here of the officer who had an account at some instant, both as "<account>@<code>". It goes by her
// full name, and returns id if it finds no other.
func (s *Service) PresentAccount(id string, atMillis int64) (string, error) {
	server, err := s.predecessorAt(id, atMillis)
	if server == nil {
		return id, err
	}
	staff, _, err := s.staffOf(server)
	name, _, _ := strings.Cut(id, "@")
	fullName, _ := staff.nameAt(name, atMillis)

	found := id
	for _, a := range s.c.Accounts.List() {
		if !a.Closed && account.SimilarNames(a.FullName, fullName) {
			if found = a.Name + "@" + s.c.Node.Centre; a.Name == name {
				break
			}
		}
	}
	return found, err
}

// predecessorAt returns the server that had an officer's account at some instant. It is nil for this one, and for another centre's.
func (s *Service) predecessorAt(id string, atMillis int64) (server *registrypb.Member, _ error) {
	state := s.c.Ledger.State()
	_, code, isOfficer := strings.Cut(id, "@")
	if !isOfficer || state.CentreOf(code) != s.c.Node.Centre {
		return nil, nil
	}

	members, err := state.AllMembers() // a centre's enrolments come oldest first
	for _, m := range members {
		if m.GetCode() == code && (server == nil || m.GetEnrolledAtMillis() <= atMillis) {
			server = m
		}
	}
	if server == nil || registry.MemberID(server) == s.c.ServerID {
		return nil, err
	}
	return server, err
}

// staffOf returns the people of a predecessor, and whether it has registered a profile.
func (s *Service) staffOf(server *registrypb.Member) (_ roster, recorded bool, _ error) {
	profiles, err := s.c.Ledger.State().Profiles(server.GetCode())
	i := slices.IndexFunc(profiles, func(p *registrypb.Profile) bool { return p.GetSerial() == server.GetSerial() })
	if i < 0 {
		return roster{}, false, err
	}
	return s.rosterOf(profiles[i]), true, err
}

// nameAt returns the full name that an account had at some instant, and whether the roster has that account.
func (r roster) nameAt(name string, atMillis int64) (fullName string, found bool) {
	i := slices.IndexFunc(r.people, func(p person) bool { return p.Account == name })
	if i < 0 {
		return "", false
	}

	for _, f := range r.people[i].Former {
		if f.Until.After(time.UnixMilli(atMillis)) {
			return f.FullName, true
		}
	}
	return r.people[i].FullName, true
}
