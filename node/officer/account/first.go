package account

import (
	"path/filepath"

	"dengbei/node/identity"
)

// First returns the roles of the accounts with which a centre begins. Each is named after its role.
func First() []identity.Role {
	return []identity.Role{identity.Operator, identity.Security, identity.Auditor, identity.Registrar, identity.Custodian}
}

// OneTimeFile returns where a node leaves the one-time password of an account whose credential lies in dir, until that is used.
func OneTimeFile(dir, name string) string { return filepath.Join(dir, name+".password") }
