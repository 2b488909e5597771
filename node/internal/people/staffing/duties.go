package staffing

import (
	"slices"
	"sync"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
)

// procedure needs two people: one with any of the first roles, and another with any of the second.
type procedure struct{ first, second []identity.Role }

// procedures returns those of the table of rights, after one for all whose two steps are separate methods of registrars, as a disposal's.
var procedures = sync.OnceValue(func() []procedure {
	registrar := []identity.Role{identity.Registrar}
	all := []procedure{{registrar, registrar}}
	for _, method := range access.Methods() {
		right := access.Of(method)
		officers := slices.DeleteFunc(slices.Clone(right.Roles), func(r identity.Role) bool { return r == identity.Registrant })
		if right.Review != nil && len(officers) > 0 {
			all = append(all, procedure{officers, right.Review.By})
		}
	}
	return all
})

// holder returns the index of a person with any of the roles, other than the one at except, or -1.
func holder(people []account.Account, roles []identity.Role, except int) int {
	for i, a := range people {
		if i != except && slices.ContainsFunc(roles, a.Has) {
			return i
		}
	}
	return -1
}

func (p procedure) possible(people []account.Account) bool {
	for i, a := range people {
		if slices.ContainsFunc(p.first, a.Has) && holder(people, p.second, i) >= 0 {
			return true
		}
	}
	return false
}

// able returns the accounts that can take part in any procedure. A suspended one counts, since one officer can end that.
func able(all []account.Account) []account.Account {
	return slices.DeleteFunc(slices.Clone(all), func(a account.Account) bool { return a.Closed || !a.Enrolled() || !a.Limits.None() })
}

// lacking returns roles that would make every procedure possible. There may be other ways.
func lacking(all []account.Account) (roles []*nodepb.LackingRole) {
	people := able(all)
	if len(people) < 2 {
		return []*nodepb.LackingRole{{}}
	}
	give := func(i int, role identity.Role) {
		set, _ := account.RoleSetOf(role) // an officer's
		people[i].Further |= set
		roles = append(roles, &nodepb.LackingRole{Account: people[i].Name, Role: string(role)})
	}
	other := func(i int) int { return max(0, 1-max(i, 0)) }
	for _, p := range procedures() {
		if holder(people, p.first, -1) < 0 {
			give(other(holder(people, p.second, -1)), p.first[0])
		}
		if !p.possible(people) {
			give(other(holder(people, p.first, -1)), p.second[0])
		}
	}
	return roles
}

// separation returns what keeps a centre from full separation: accounts with several roles, and roles that nobody holds alone.
func separation(all []account.Account) (several, unfilled []string) {
	for _, a := range all {
		if !a.Closed && len(a.Roles()) > 1 {
			several = append(several, a.Name)
		}
	}
	for _, role := range account.First() {
		if !slices.ContainsFunc(able(all), func(a account.Account) bool { return a.Active() && a.Role == role && len(a.Roles()) == 1 }) {
			unfilled = append(unfilled, string(role))
		}
	}
	return several, unfilled
}
