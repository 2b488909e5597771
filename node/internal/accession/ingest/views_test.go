package ingest

import (
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

func TestSubmissionsAreReadByTheirCentreAndRegistrant(t *testing.T) {
	who := func(code, account string, role identity.Role) identity.Subject {
		return identity.Subject{Network: "test", Code: code, Serial: 1, Account: account, Roles: []identity.Role{role}}
	}
	for _, tt := range []struct {
		who  identity.Subject
		want bool
	}{
		{who("330102", "registrar", identity.Registrar), true}, {who("330100", "custodian", identity.Custodian), true},
		{who("330282", "registrar", identity.Registrar), false}, // which may hold its copies
		{who("330102", "unit", identity.Registrant), true}, {who("330102", "other", identity.Registrant), false},
	} {
		if err := mayRead(registry.BuiltinDivisions(), tt.who, &nodepb.Submission{Centre: "330102", Registrant: "330102/unit"}); (err == nil) != tt.want {
			t.Errorf("mayRead(%s) = %v; want allowed %t", tt.who, err, tt.want)
		}
	}
}
