package node

import (
	"encoding/hex"
	"slices"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

func TestAFurtherRoleOpensOnlyTheOwnLogbookAtAnotherCentre(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	holder, home := all[0].node(), all[1].node()
	fixture.Must(t, home.accounts.SetStaffing(account.Small))

	rolesAtHolder := func(name, method string, further ...identity.Role) []identity.Role {
		p := identity.Peer{Subject: home.services.Cluster.AccountSubject(home.serverID, name, identity.Registrar), Verified: true}
		copy(p.Key[:], name)
		roles, err := account.RoleSetOf(further...)
		fixture.Must(t, err)
		a, once := account.Assignment{Name: name, Role: identity.Registrar, Further: roles, Key: hex.EncodeToString(p.Key[:])}, account.NewOneTimePassword()
		fixture.Must(t, errorOf(home.accounts.Assign(a, time.Now())))
		fixture.Must(t, home.accounts.Reset(name, once, time.Now()))
		secret, _, err := home.accounts.SignIn(account.Attempt{Account: name, Password: once, NewPassword: firstPassword, Key: a.Key}, time.Now())
		fixture.Must(t, err)

		admitted, err := holder.admit(t.Context(), rpc.Arrival{Method: method, Caller: p, Secret: secret})
		fixture.Must(t, err)
		return admitted.Subject.Roles
	}

	alone, withAudit := []identity.Role{identity.Registrar}, []identity.Role{identity.Registrar, identity.Auditor}
	for _, tt := range []struct {
		name, method  string
		further, want []identity.Role
	}{
		{"auditor.reads", nodepb.Logbooks_Read_FullMethodName, []identity.Role{identity.Auditor, identity.Operator}, withAudit},
		{"auditor.else", nodepb.Accounts_List_FullMethodName, []identity.Role{identity.Auditor}, alone},
		{"custodian.reads", nodepb.Logbooks_Read_FullMethodName, []identity.Role{identity.Custodian}, alone},
	} {
		if got := rolesAtHolder(tt.name, tt.method, tt.further...); !slices.Equal(got, tt.want) {
			t.Errorf("%s has the roles %v; want %v", tt.name, got, tt.want)
		}
	}
}
