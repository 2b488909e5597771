package records

import (
	"errors"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// A node opens sealed fields for those who could open them at their own centre.
func TestOpenerAndSearchGoByTheCallersCentre(t *testing.T) {
	replica := ledger.New(nil, fixture.OpenFSM(t), nil, "", nil, nil) // for its table of divisions
	serviceOf := func(centre string) *Service {
		cfg, keys := config.Config{Centre: centre}, &keyring.Keys{}
		return New(Config{Node: cfg, Keys: keys, Ledger: replica, Info: recordinfo.New(recordinfo.Config{Node: cfg, Keys: keys, Ledger: replica})})
	}
	n := serviceOf("330102")
	rec := &registrypb.Record{Authority: "330102", Registrant: "330102/unit"}
	who := func(code, account string, role identity.Role) identity.Subject {
		return identity.Subject{Network: "test", Code: code, Serial: 1, Account: account, Roles: []identity.Role{role}}
	}
	for _, tt := range []struct {
		name          string
		who           identity.Subject
		opens, search bool
	}{
		{"its own registrar", who("330102", "registrar", identity.Registrar), true, true},
		{"the city above", who("330100", "registrar", identity.Registrar), true, true},
		{"the province above", who("330000", "custodian", identity.Custodian), true, true},
		{"another county", who("330282", "registrar", identity.Registrar), false, false},
		{"a county of the same city", who("330105", "operator", identity.Operator), false, false},
		{"another city", who("330200", "operator", identity.Operator), false, false},
		{"the registrant", who("330102", "unit", identity.Registrant), true, true},
		{"another registrant, whom the filter keeps to its own", who("330102", "other", identity.Registrant), false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := n.Opener(tt.who, rec) != nil; got != tt.opens {
				t.Errorf("opener opens: %t; want %t", got, tt.opens)
			}
			if err := n.MaySearch(tt.who, "名单"); (err == nil) != tt.search || err != nil && !errors.Is(err, rpc.ErrDenied) {
				t.Errorf("maySearch = %v; want allowed %t", err, tt.search)
			}
			if err := n.MaySearch(tt.who, ""); err != nil {
				t.Errorf("maySearch without a text = %v", err)
			}
		})
	}
	province := serviceOf("330000")
	if province.Opener(who("330282", "registrar", identity.Registrar), rec) != nil {
		t.Error("the province's node opens a county's record for another county")
	}
	if province.Opener(who("330102", "registrar", identity.Registrar), rec) == nil {
		t.Error("the province's node does not open a record for its own authority")
	}
}
