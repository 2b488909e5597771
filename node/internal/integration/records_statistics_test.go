package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func TestStatistics(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	service, officer := c.RecordsServer(), c.Caller(t, "registrar", identity.Registrar)
	c.Accepted(t, "one", "two")
	c.Register(t)
	c.Catalogued(t)
	r, err := service.Statistics(officer, &nodepb.StatisticsRequest{Area: "330000", Coverage: []*nodepb.CoverageQuestion{
		{Area: "330000", UntilMillis: c.Ledger.State().NowMillis() + 1}, {Area: "330000", UntilMillis: 1},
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
	c := servicetest.NewCentre(t, func(cfg *config.Config) { cfg.CoverageTargets = file })
	registrants, officer := units.RegistrantsServer{Service: c.Units}, c.Caller(t, "registrar", identity.Registrar)
	c.Accepted(t, "one")
	c.Register(t)
	c.Catalogued(t)
	change := func(id, what string) {
		t.Helper()
		req := &nodepb.ChangeUnitRequest{Id: "330000/" + id, Change: what, Reason: "机构改革"}
		if what == registry.UnitEntered {
			req.Name = &id
		}
		if _, err := registrants.Change(officer, req); err != nil {
			t.Fatal(err)
		}
	}
	want := func(area, targets, want string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(targets), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := c.RecordsServer().Statistics(officer, &nodepb.StatisticsRequest{Area: area, Targets: true})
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
