package setup

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/officer/account"
	"dengbei/registry/text/typed"
)

// The number of people that the form takes. More can be added later.
const fewestPeople, mostPeople = 2, 12

// duties are the officers' roles. The first that a person holds is the one that a credential carries.
func duties() []identity.Role {
	return []identity.Role{identity.Registrar, identity.Custodian, identity.Operator, identity.Security, identity.Auditor}
}

// holding returns an officer with those of some roles that are duties.
func holding(roles ...identity.Role) (o officer) {
	roles = slices.DeleteFunc(duties(), func(r identity.Role) bool { return !slices.Contains(roles, r) })
	if len(roles) > 0 {
		o.Role = roles[0]
		o.Further, _ = account.RoleSetOf(roles[1:]...) // duties are officers' roles
	}
	return o
}

// Roles returns all that an officer holds.
func (o officer) Roles() []identity.Role {
	return account.Account{Role: o.Role, Further: o.Further}.Roles()
}

// Has reports whether an officer holds a role.
func (o officer) Has(role identity.Role) bool { return slices.Contains(o.Roles(), role) }

// proposal divides the duties among some people. Below five, two people hold each duty but the auditor's, so that either can ask and the
// other approve. From five on, each has one role.
func proposal(people int) (officers []officer) {
	const registrar, custodian, operator, security, auditor = identity.Registrar, identity.Custodian, identity.Operator, identity.Security, identity.Auditor
	daily := holding(registrar, custodian, operator, security)
	officers = map[int][]officer{
		2: {daily, holding(duties()...)},
		3: {daily, daily, holding(auditor)},
		4: {holding(registrar, custodian, security), holding(registrar, custodian, operator), holding(operator, security), holding(auditor)},
	}[people]
	for i := range officers {
		officers[i].Account = fmt.Sprint("staff", i+1)
	}
	first := account.First()
	for i := len(officers); i < people; i++ {
		if more := i - len(first); more < 0 {
			officers = append(officers, officer{Role: first[i], Account: string(first[i])})
		} else {
			role := duties()[more%2]
			officers = append(officers, officer{Role: role, Account: fmt.Sprint(role, more/2+2)})
		}
	}
	return officers
}

// headcount returns the number of rows that a request asks for, or 0 if it names none that the form has.
func headcount(values url.Values) int {
	if people, _ := typed.ParseCount(values.Get("people")); people >= fewestPeople && people <= mostPeople {
		return people
	}
	return 0
}

// readOfficers reads the rows of the form. Without a headcount they are those of release 0.3: six, whose roles are not sent.
func readOfficers(w way, values url.Values) []officer {
	people := headcount(values)
	officers := proposal(cmp.Or(people, len(account.First())+1))
	for i, proposed := range officers {
		o := proposed
		if people > 0 {
			var ticked []identity.Role
			for _, role := range values[fmt.Sprint("roles", i)] {
				ticked = append(ticked, identity.Role(role))
			}
			o = holding(ticked...)
		}
		o.FullName = textOf(values, fmt.Sprint("name", i))
		if w == wayRecover && values.Has(fmt.Sprint("account", i)) { // see withoutAccounts
			proposed.Account = ""
		}
		o.Account = cmp.Or(strings.ToLower(typed.Compact(textOf(values, fmt.Sprint("account", i)))), proposed.Account)
		officers[i] = o
	}
	return officers
}

// named returns the officers without the rows that were left empty.
func (f form) named() []officer {
	return slices.DeleteFunc(slices.Clone(f.Officers), func(o officer) bool { return o.FullName == "" })
}

// staffingOf returns [account.Small] if somebody holds several roles.
func staffingOf(officers []officer) account.Staffing {
	if slices.ContainsFunc(officers, func(o officer) bool { return o.Further != 0 }) {
		return account.Small
	}
	return account.Separate
}

func (f form) checkOfficers() error {
	officers := f.named()
	if len(officers) < fewestPeople {
		return &problem{Key: "problem.few"}
	}
	if !account.ValidFullName(f.Keeper) {
		return &problem{Key: "problem.person", Value: f.Keeper}
	}
	var similar error // a question, which waits until nothing is left to correct
	for i, o := range officers {
		switch {
		case !account.ValidFullName(o.FullName):
			return &problem{Key: "problem.person", Value: o.FullName}
		case o.Account == "":
			return &problem{Key: "problem.no_account", Value: o.FullName}
		case !identity.ValidAccount(o.Account) || slices.Contains([]string{archiveUnit, action, "node", "ca"}, o.Account):
			return &problem{Key: "problem.account", Value: o.Account}
		case typed.Compact(o.FullName) == typed.Compact(f.Keeper):
			return &problem{Key: "problem.keeper", Value: f.Keeper}
		case o.Role == "":
			return &problem{Key: "problem.idle", Value: o.FullName}
		}
		for _, other := range officers[:i] {
			switch {
			case typed.Compact(other.FullName) == typed.Compact(o.FullName):
				return &problem{Key: "problem.twice", Value: o.FullName}
			case other.Account == o.Account:
				return &problem{Key: "problem.account", Value: o.Account}
			case !f.Distinct && account.SimilarNames(other.FullName, o.FullName):
				similar = &problem{Key: "problem.similar", Value: other.FullName + " / " + o.FullName}
			}
		}
	}
	if err := checkDuties(officers); err != nil {
		return err
	}
	return similar
}

// checkDuties refuses a division of duties under which a procedure cannot be finished. A centre with full separation may add its second
// registrar later.
func checkDuties(officers []officer) error {
	for _, role := range duties() {
		if !slices.ContainsFunc(officers, func(o officer) bool { return o.Has(role) }) {
			return &problem{Key: "problem.staff", Role: role}
		}
	}
	twoPeople := func(asks, approves identity.Role) bool {
		return slices.ContainsFunc(officers, func(a officer) bool {
			return a.Has(asks) && slices.ContainsFunc(officers, func(b officer) bool { return b.Has(approves) && b.Account != a.Account })
		})
	}
	if staffingOf(officers) == account.Small && !twoPeople(identity.Registrar, identity.Registrar) {
		return &problem{Key: "problem.registrars"}
	}
	for _, asks := range []identity.Role{identity.Operator, identity.Custodian} {
		if !twoPeople(asks, identity.Security) {
			return &problem{Key: "problem.approver", Role: asks}
		}
	}
	return nil
}
