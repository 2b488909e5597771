package records

import (
	"fmt"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/catalogue"
)

func TestSumTallies(t *testing.T) {
	all := []catalogue.Tally{
		{Authority: "330100", Year: 2026, Class: "standard", Records: 1}, {Authority: "330603", Year: 2026, Class: "standard", Records: 2},
		{Authority: "330603", Year: 2027, Class: "standard", Records: 4}, {Authority: "330621", Year: 2026, Class: "standard", Records: 8, Files: 3, Bytes: 5},
		{Authority: "330602", Year: 2026, Class: "critical", Records: 16},
	}
	shaoxing, err := registry.Area("330600")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name  string
		area  []string
		level registry.Level
		want  string
	}{
		{"a replaced code counts for its successor", shaoxing, registry.LevelCounty, "330602 2026 critical 16, 330603 2026 standard 10, 330603 2027 standard 4, "},
		{"per city", nil, registry.LevelCity, "330100 2026 standard 1, 330600 2026 critical 16, 330600 2026 standard 10, 330600 2027 standard 4, "},
		{"per province", nil, registry.LevelProvince, "330000 2026 critical 16, 330000 2026 standard 11, 330000 2027 standard 4, "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			sums, err := sumTallies(registry.BuiltinDivisions(), all, tt.area, tt.level, func(string) bool { return true })
			if err != nil {
				t.Fatal(err)
			}
			var got string
			for _, s := range sums {
				got += fmt.Sprintf("%s %d %s %d, ", s.GetCode(), s.GetYear(), s.GetClass(), s.GetRecords())
			}
			if got != tt.want {
				t.Errorf("sums are %s; want %s", got, tt.want)
			}
		})
	}
}

// The number and the bytes of files are sealed in each record. Whoever may not open them does not learn them from a sum either.
func TestSumsDiscloseNothingSealed(t *testing.T) {
	all := []catalogue.Tally{
		{Authority: "330102", Year: 2026, Records: 1, Files: 1, Bytes: 10}, {Authority: "330203", Year: 2026, Records: 1, Files: 2, Bytes: 20},
		{Authority: "330205", Year: 2026, Records: 1, Files: 4, Bytes: 40}, {Authority: "330602", Year: 2026, Records: 1}, // which the node cannot open
	}
	for _, tt := range []struct {
		code  string
		level registry.Level
		want  string
	}{
		{"330000", registry.LevelCity, "330100 1 10, 330200 6 60, 330600 not disclosed 0 0, "},
		{"330000", registry.LevelProvince, "330000 not disclosed 0 0, "},
		{"330200", registry.LevelCity, "330100 not disclosed 0 0, 330200 6 60, 330600 not disclosed 0 0, "},
		{"330205", registry.LevelCounty, "330102 not disclosed 0 0, 330203 not disclosed 0 0, 330205 4 40, 330602 not disclosed 0 0, "},
		{"330205", registry.LevelCity, "330100 not disclosed 0 0, 330200 not disclosed 0 0, 330600 not disclosed 0 0, "},
	} {
		caller := identity.Subject{Network: "test", Code: tt.code, Serial: 1, Account: "registrar", Roles: []identity.Role{identity.Registrar}}
		sums, err := sumTallies(registry.BuiltinDivisions(), all, nil, tt.level, func(authority string) bool {
			return recordinfo.MayKnow(registry.BuiltinDivisions(), caller, "330000", authority)
		})
		if err != nil {
			t.Fatal(err)
		}
		var got string
		for _, s := range sums {
			got += s.GetCode()
			if s.GetUndisclosed() {
				got += " not disclosed"
			}
			got += fmt.Sprintf(" %d %d, ", s.GetFiles(), s.GetSizeBytes())
		}
		if got != tt.want {
			t.Errorf("a registrar of %s learns per %s: %s; want %s", tt.code, tt.level, got, tt.want)
		}
	}
}
