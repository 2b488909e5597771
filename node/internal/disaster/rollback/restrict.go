package rollback

import (
	"fmt"

	"dengbei/node/identity"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

// Restrict refuses the call of an officer or a unit that has to wait for the release. It asks no other centre.
func (s *Store) Restrict(centre, method string, roles []identity.Role) error {
	goesOn := declaration.Has(method, nodepb.MethodRule_AFTER_ROLLBACK) || declaration.Has(method, nodepb.MethodRule_RESTRICTS)
	if !s.Restricted() || access.Reads(method) || goesOn || !access.Allowed(method, roles) {
		return nil // the table of rights refuses the last of these
	}
	return fmt.Errorf("%s at centre %s: %w", access.Short(method), centre, rpc.ErrRolledBack)
}
