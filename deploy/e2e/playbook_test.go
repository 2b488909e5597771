//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// TestRegionByPlaybook gives each command of a roll-out a second time, when it must exit with 0 and ask no second officer.
func TestRegionByPlaybook(t *testing.T) {
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Majority: true},
		{Code: "330300", Name: "温州市", Longitude: 120.699, Latitude: 27.994, Bare: true},
	})
	ctx, province, city := t.Context(), n.Centres[0], n.Centres[1]
	at := func(c *network.Centre, command string) []string {
		return append(strings.Fields(command), "--config", c.File)
	}
	twice := func(c *network.Centre, first any, command string) {
		t.Helper()
		must(t, n.CLI(ctx, first, at(c, command)...))
		for range 2 { // the first may get the result of the approval
			must(t, n.Alone(ctx, "", nil, at(c, command)...))
		}
	}
	refused := func(input string, args []string, says string) {
		t.Helper()
		if err := n.Alone(ctx, input, nil, args...); err == nil || !strings.Contains(err.Error(), "exit status 1") || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: %v; want exit status 1 with %q", args, err, says)
		}
	}

	var invited map[string]any
	if twice(province, &invited, "network invite 330300"); invited["token"] != nil || invited["member"] == nil {
		t.Errorf("the invitation of a member prints %v; want the member, and no token", invited)
	}
	refused("", at(province, "network invite 330300 --voter"), "without a vote")
	twice(province, nil, "network demote 330300")

	list := filepath.Join(t.TempDir(), "counties.txt")
	must(t, os.WriteFile(list, []byte("鹿城区\n330303\n"), 0o600))
	var region struct {
		Centres []struct {
			Token string
			Lacks []string
		}
	}
	twice(city, &region, "network region describe "+list)
	if len(region.Centres) != 2 || len(region.Centres[0].Lacks) > 0 {
		t.Fatalf("the plan is %v; want two counties that meet their class", region)
	}
	twice(province, nil, "network region approve 330300")
	twice(city, nil, "network region describe "+list)

	county := writeConfig(t, "330302", "")
	enrol := []string{"node", "enrol", "--no-call-back", "--token", "-", "--config", county.File}
	for _, token := range []string{region.Centres[0].Token, region.Centres[0].Token, ""} {
		must(t, n.Alone(ctx, token, nil, enrol...))
	}
	refused(region.Centres[1].Token, enrol, "already part of a network")

	founder := writeConfig(t, "330100", "")
	found := func(name string) []string {
		return []string{"network", "init", "--name", name, "--config", founder.File}
	}
	must(t, n.Alone(ctx, "", nil, found("other")...))
	must(t, n.Alone(ctx, "", nil, found("other")...))
	refused("", found("third"), "already part of a network")
	refused("", append(found("other"), "--quorum", "2"), "already part of a network")

	var approved struct {
		State    string
		Opposite struct{ State string }
	}
	twice(province, nil, "agreement propose both --owner 330000 --holder 330300 --mutual")
	if twice(city, &approved, "agreement approve both"); approved.State != "in force" || approved.Opposite.State != "in force" {
		t.Errorf("the mutual agreement is %+v; want both directions in force", approved)
	}
	must(t, n.Alone(ctx, "", nil, at(city, "agreement approve both-r")...))
	refused("", at(province, "agreement propose both --owner 330000 --holder 330300 --class important"), "AGREEMENT_EXISTS")
	twice(city, nil, "agreement end both --mutual")
	refused("", at(city, "agreement approve both"), "has ended")

	for _, class := range []string{"important", "critical"} {
		twice(province, nil, fmt.Sprintf("agreement propose %s --owner 330000 --holder 330300 --class %[1]s", class))
	}
	twice(city, nil, "agreement approve --all")
	network.Until(t, time.Minute, "both agreements", func(ctx context.Context) error {
		var listed []struct{ ID, State string }
		err := n.Alone(ctx, "", &listed, at(province, "agreement list")...)
		if text := fmt.Sprint(listed); err == nil && (!strings.Contains(text, "{important in force}") || !strings.Contains(text, "{critical in force}")) {
			return fmt.Errorf("the agreements are %s", text)
		}
		return err
	})

	twice(province, nil, "registrant add 330000/mz --name 民政厅")
	twice(province, nil, "registrant agreement propose 330000/mz 2027-1 --drills")
	if u, err := province.Registrar.Registrants.Show(ctx, &nodepb.ShowUnitRequest{Id: "330000/mz"}); err != nil || len(u.GetVersions()) != 2 {
		t.Errorf("the unit's entry is %v, %v; want two versions", u, err)
	}
}
