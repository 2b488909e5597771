package account

import (
	"encoding/json"
	"fmt"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/status/message"
)

// RoleSet is a set of officers' roles. Unlike a slice it keeps [Assignment] comparable. Its JSON is a list of names.
type RoleSet uint8

// RoleSetOf returns the set of some roles. For a role that no officer can have, the error matches [ErrRule].
func RoleSetOf(roles ...identity.Role) (set RoleSet, _ error) {
	for _, role := range roles {
		i := slices.Index(identity.OfficerRoles(), role)
		if i < 0 {
			return 0, fmt.Errorf("role %.32q: want one of %v: %w", role, identity.OfficerRoles(), ErrRule)
		}
		set |= 1 << i
	}
	return set, nil
}

// List returns the roles in the order of [identity.OfficerRoles].
func (s RoleSet) List() (roles []identity.Role) {
	for i, role := range identity.OfficerRoles() {
		if s&(1<<i) != 0 {
			roles = append(roles, role)
		}
	}
	return roles
}

// MarshalJSON implements [json.Marshaler].
func (s RoleSet) MarshalJSON() ([]byte, error) { return json.Marshal(s.List()) }

// UnmarshalJSON implements [json.Unmarshaler].
func (s *RoleSet) UnmarshalJSON(b []byte) error {
	var roles []identity.Role
	err := json.Unmarshal(b, &roles)
	if err == nil {
		*s, err = RoleSetOf(roles...)
	}
	return err
}

// Roles returns all roles of an account, Role first.
func (a Account) Roles() []identity.Role {
	further := slices.DeleteFunc(a.Further.List(), func(r identity.Role) bool { return r == a.Role })
	return append([]identity.Role{a.Role}, further...)
}

// Has reports whether an account holds a role.
func (a Account) Has(role identity.Role) bool { return slices.Contains(a.Roles(), role) }

func (a Account) administers() bool { return slices.ContainsFunc(a.Roles(), identity.Role.Administers) }

// WithRoles returns a with other roles. Role stays if it is among them; it has to if a credential carries it. Errors match [ErrRule].
func (a Account) WithRoles(roles []identity.Role) (Account, error) {
	set, err := RoleSetOf(roles...)
	switch {
	case err != nil:
		return a, err
	case set == 0:
		return a, message.New("staffing.name_and_roles").Wrap(ErrRule)
	case slices.Contains(roles, a.Role):
	case a.Key != "":
		return a, message.New("staffing.credential_role", "person", a.Name, "roles", string(a.Role)).Wrap(ErrRule)
	default:
		a.Role = set.List()[0]
	}
	first, _ := RoleSetOf(a.Role)
	if a.Further = set &^ first; a.administers() && !a.Limits.None() {
		return a, message.New("staffing.limited", "person", a.Name).Wrap(ErrRule)
	}
	return a, nil
}

// SetRoles replaces the roles of an account in a small archive. They count from its next call on; its factors stay.
func (s *Store) SetRoles(name string, roles []identity.Role) error {
	return s.change(func(c *content) (err error) {
		e, ok := c.Accounts[name]
		switch {
		case !ok || e.Closed:
			return fmt.Errorf("account %.64q: %w", name, ErrUnknown)
		case c.Staffing != Small:
			return message.New("staffing.only_small").Wrap(ErrConflict)
		}
		e.Account, err = e.WithRoles(roles)
		c.Accounts[name] = e
		return err
	})
}
