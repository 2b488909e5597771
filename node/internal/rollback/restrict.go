package rollback

import (
	"fmt"
	"slices"

	"dengbei/node/access"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// whileRestricted are the methods besides reads that officers may call after a rollback.
var whileRestricted = []string{
	nodepb.Accounts_SignIn_FullMethodName, nodepb.Accounts_Revoke_FullMethodName, nodepb.Accounts_Suspend_FullMethodName,
	nodepb.Rollbacks_Release_FullMethodName, nodepb.Reviews_Decide_FullMethodName,
}

// Restrict refuses an officer's call that has to wait for the release. It asks no other centre.
func (s *Store) Restrict(centre, method string, roles []identity.Role) error {
	if !s.Restricted() || access.Reads(method) || slices.Contains(whileRestricted, method) || !access.Allowed(method, roles) {
		return nil // the table of rights refuses the last of these
	}
	return fmt.Errorf("%s at centre %s: %w", access.Short(method), centre, rpc.ErrRolledBack)
}
