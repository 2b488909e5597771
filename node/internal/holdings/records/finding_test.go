package records

import (
	"errors"
	"fmt"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func TestFindScope(t *testing.T) {
	who := func(code string, role identity.Role) identity.Subject {
		return identity.Subject{Network: "test", Code: code, Serial: 1, Account: "somebody", Roles: []identity.Role{role}}
	}
	members := []string{"330000", "330100", "330102", "330102", "330105", "330200", "330282"}
	for _, tt := range []struct {
		name   string
		who    identity.Subject
		centre string
		want   string
		err    error
	}{
		{"a county's officer at home", who("330102", identity.Registrar), "330102", "true []", nil},
		{"a city's officer at home", who("330100", identity.Registrar), "330100", "true [330102 330105]", nil},
		{"the province's node asks the county", who("330000", identity.Centre), "330102", "true []", nil},
		{"a county's officer at the city's node", who("330102", identity.Registrar), "330100", "false [330102]", nil},
		{"another county's officer", who("330105", identity.Registrar), "330102", "", rpc.ErrDenied},
		{"another city's node", who("330200", identity.Centre), "330102", "", rpc.ErrDenied},
		{"a registrant at its centre", who("330102", identity.Registrant), "330102", "true []", nil},
		{"a registrant above it", who("330102", identity.Registrant), "330100", "", rpc.ErrElsewhere},
	} {
		t.Run(tt.name, func(t *testing.T) {
			here, below, err := findScope(registry.BuiltinDivisions(), tt.who, tt.centre, members)
			if !errors.Is(err, tt.err) {
				t.Fatalf("findScope: %v; want %v", err, tt.err)
			}
			if got := fmt.Sprint(here, below); err == nil && got != tt.want {
				t.Errorf("findScope = %s; want %s", got, tt.want)
			}
		})
	}
}
