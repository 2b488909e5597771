package account

import (
	"encoding/json"
	"fmt"
	"slices"

	"dengbei/node/identity"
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
