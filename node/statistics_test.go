package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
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
			sums, err := sumTallies(all, tt.area, tt.level, func(string) bool { return true })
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
	province := &Node{cfg: config.Config{Centre: "330000"}}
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
		sums, err := sumTallies(all, nil, tt.level, func(authority string) bool { return province.mayKnow(caller, authority) })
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

func TestStatistics(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	service, officer := recordsService{n: c.Node}, c.caller(t, "registrar", identity.Registrar)
	c.accepted(t, "one", "two")
	c.register(t)
	c.catalogued(t)
	r, err := service.Statistics(officer, &nodepb.StatisticsRequest{Area: "330000", Coverage: []*nodepb.CoverageQuestion{
		{Area: "330000", UntilMillis: c.ledger.state().NowMillis() + 1}, {Area: "330000", UntilMillis: 1},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.GetTallies()) != 1 || r.GetTallies()[0].GetRecords() != 2 || r.GetTallies()[0].GetFiles() != 2 || r.GetTallies()[0].GetName() != "浙江省" {
		t.Errorf("tallies %v; want two records of the province", r.GetTallies())
	}
	other := rpc.WithCaller(t.Context(), identity.Peer{Verified: true, Subject: identity.Subject{Network: "test", Code: "330200", Serial: 2, Account: "registrar", Roles: []identity.Role{identity.Registrar}}})
	if r, err := service.Statistics(other, &nodepb.StatisticsRequest{}); err != nil || r.GetTallies()[0].GetRecords() != 2 || !r.GetTallies()[0].GetUndisclosed() {
		t.Errorf("a registrar of another centre gets %v, %v; want the number of records alone", r.GetTallies(), err)
	}
	if got := fmt.Sprint(r.GetCoverage()[0].GetUnits(), r.GetCoverage()[0].GetEnrolled(), r.GetCoverage()[1].GetUnits()); got != "1 1 0" {
		t.Errorf("coverage %s; want 1 of 1 now and none at first", got)
	}
	for _, tt := range []struct {
		give *nodepb.StatisticsRequest
		want error
	}{{&nodepb.StatisticsRequest{Per: "village"}, rpc.ErrInvalid}, {&nodepb.StatisticsRequest{Area: "1"}, registry.ErrUnknownCode}} {
		if _, err := service.Statistics(officer, tt.give); !errors.Is(err, tt.want) {
			t.Errorf("Statistics(%v): %v; want %v", tt.give, err, tt.want)
		}
	}
}

func TestCoverageIsOfTheRegister(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "targets.yaml")
	c := newTestCentre(t, func(cfg *config.Config) { cfg.CoverageTargets = file })
	units, officer := registrantsService{n: c.Node}, c.caller(t, "registrar", identity.Registrar)
	c.accepted(t, "one")
	c.register(t)
	c.catalogued(t)
	change := func(id, what string) {
		t.Helper()
		req := &nodepb.ChangeUnitRequest{Id: "330000/" + id, Change: what, Reason: "机构改革"}
		if what == registry.UnitEntered {
			req.Name = &id
		}
		if _, err := units.Change(officer, req); err != nil {
			t.Fatal(err)
		}
	}
	want := func(area, targets, want string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(targets), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := recordsService{n: c.Node}.Statistics(officer, &nodepb.StatisticsRequest{Area: area, Targets: true})
		got := r.GetTargetsProblem()
		for _, x := range r.GetTargets() {
			got += fmt.Sprintf("%s %d of %d; ", x.GetName(), x.GetCoverage().GetUnits(), x.GetCoverage().GetInScope())
		}
		if err != nil || !regexp.MustCompile("^"+want+"$").MatchString(got) {
			t.Errorf("in %q: %q, %v; want %q", area, got, err, want)
		}
	}
	const targets = "targets: [{name: a, area: 330000, by: 2999-01-01, percent: 9}, {name: b, area: 330100, by: 2999-01-01, percent: 9}]"
	change("without-credential", registry.UnitEntered)
	change("gone", registry.UnitEntered)
	change("gone", registry.UnitEnded)
	want("", targets, "a 1 of 2; b 0 of 0; ")
	want("330100", targets, "b 0 of 0; ")
	change("unit", registry.UnitEntered)
	change("unit", registry.UnitEnded)
	want("", targets, "a 0 of 1; b 0 of 0; ")
	want("", "targets: []", ".*names no targets")
}
