//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// drillReport is what the program says of a drill.
type drillReport struct {
	Result string
	Report struct {
		By     string
		Trials []struct {
			Holder, Cause string
			Opened        int
		}
	}
	Grades []struct{ RPO, RTO string }
}

// restoreWithoutUs has a script follow the sheet that lies beside a backup, with stock restic and nothing of ours.
func restoreWithoutUs(t *testing.T, n *network.Network, owner *network.Centre, dirs ...string) {
	t.Helper()
	restic, err := exec.LookPath("restic")
	if err != nil {
		t.Log("NOT CHECKED: stock restic is not installed, so nothing was restored without us")
		return
	}
	target := t.TempDir()
	password := repositories(t, n, owner, owner.Code)[0].Password
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"without-us.sh", password, target}, dirs...)...)
	cmd.Env = []string{"PATH=" + filepath.Dir(restic) + ":/usr/bin:/bin", "HOME=" + target, "TMPDIR=" + target}
	if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "0 records") {
		t.Errorf("restored without us: %v\n%s", err, out)
	}
}

// TestDrills has a centre get records back from its only holder, again and again. Once the copy is sabotaged that fails and says so; after
// it was mended, the next drill succeeds. With -artifacts the signed reports and their pages are kept.
func TestDrills(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, More: "scrub_every: 0s\n"},
		{Code: "330102", Name: "杭州市上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, Holders: []string{"330000"}, More: "drill_every: 3s\naudit_every: 0s\n"},
	})
	holder, owner := n.Centres[0], n.Centres[1]
	d := deliver(t, owner, "婚姻登记")
	handIn(t.Context(), []*delivery{d}, 1).wait(t)
	registered(t, n, time.Minute)
	awaitOffsite(t, []*delivery{d}, 1)
	type drill struct {
		At      string  `json:"drilled_at"`
		Seconds float64 `json:"drill_seconds"`
		Problem string  `json:"drill_problem"`
	}
	outcome := func(what string, want func(drill) bool) {
		t.Helper()
		network.Until(t, time.Minute, what, func(ctx context.Context) error {
			var list struct {
				Holders []drill `json:"holders"`
			}
			err := n.CLI(ctx, &list, "backup", "holders", "--config", owner.File)
			if err == nil && (len(list.Holders) != 1 || !want(list.Holders[0])) {
				err = fmt.Errorf("%+v", list.Holders)
			}
			return err
		})
	}
	succeeded := func(d drill) bool { return d.Problem == "" && d.At != "" && d.Seconds > 0 }
	outcome("a drill succeeds", succeeded)
	policy := filepath.Join(t.ArtifactDir(), "policy.txt")
	if err := n.CLI(t.Context(), nil, "policy", "get", "-o", policy, "--config", owner.File); err != nil {
		t.Fatal(err)
	}
	// run drills, and returns what stands in the registry then.
	run := func(name string, args ...string) (drillReport, error) {
		t.Helper()
		kept := filepath.Join(t.ArtifactDir(), name)
		failed := n.CLI(t.Context(), nil, append(args, "-o", kept+".txt", "--config", owner.File)...)
		if err := n.CLI(t.Context(), nil, "drill", "print", kept+".txt", "--policy", policy, "-o", kept+".html"); err != nil {
			t.Error(err)
		}
		var list struct{ Drills []drillReport }
		if err := n.CLI(t.Context(), &list, "drill", "list", "--config", owner.File); err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(list.Drills, func(r drillReport) bool { return r.Report.By != "system" })
		if i < 0 {
			t.Fatalf("%v is not among the drills %+v", args, list)
		}
		return list.Drills[i], failed
	}
	if r, err := run("1-whole", "drill", "run", "--whole"); err != nil || r.Result != "back" || len(r.Grades) != 6 || r.Grades[4].RTO != "met" {
		t.Errorf("a whole drill = %+v, %v; want everything back, and held against the grades", r, err)
	}
	for _, want := range []int{1, 0} {
		if r, err := run(fmt.Sprintf("2-opened-%d", want), "drill", "run"); err != nil || r.Report.Trials[0].Opened != want {
			t.Errorf("a drill = %+v, %v; want %d files opened", r, err, want)
		}
		if want > 0 {
			byTwo(t, n, owner, "registrant agreement end --credential "+n.Path("registrants", owner.Code))
		}
	}
	restoreWithoutUs(t, n, owner, repositories(t, n, holder, owner.Code)[0].Path)

	for _, p := range packs(t, n, holder, owner.Code) {
		if err := os.Remove(p.path); err != nil {
			t.Fatal(err)
		}
	}
	outcome("a drill fails", func(d drill) bool { return d.Problem != "" })
	r, err := run("3-sabotaged", "drill", "run")
	if x := r.Report.Trials[0]; err == nil || r.Result != "failed" || x.Holder != holder.ServerID() || x.Cause != "absent" {
		t.Errorf("a drill with a sabotaged copy = %+v, %v; want it failed, and where", r, err)
	}
	var plan struct {
		Copies []struct {
			Holders []struct{ Code string }
		}
	}
	err = n.CLI(t.Context(), &plan, "plan", "show", owner.Code, "--config", holder.File)
	if err != nil || len(plan.Copies) != 1 || plan.Copies[0].Holders[0].Code != holder.Code {
		t.Errorf("the plan that the holder has of the other centre = %+v, %v", plan, err)
	}

	if err := n.CLI(t.Context(), nil, "backup", "check", "--config", holder.File); err == nil {
		t.Error("the holder's check finds nothing")
	}
	outcome("a drill succeeds again", succeeded)
	if r, err := run("4-healed", "drill", "run"); err != nil || r.Result != "back" {
		t.Errorf("a drill with the healed copy = %+v, %v; want everything back", r, err)
	}

	var record struct {
		Events []struct {
			Kind  string `json:"kind"`
			Count int    `json:"count"`
		} `json:"events"`
	}
	network.Until(t, time.Minute, "the drills are registered", func(ctx context.Context) error {
		err := n.CLI(ctx, &record, "record", "show", d.ID, "--events", "--config", owner.File)
		count := map[string]int{}
		for _, e := range record.Events {
			count[e.Kind] += max(e.Count, 1)
		}
		if count["DRILLED"] < 2 || count["AUDIT_FAILED"] < 1 {
			err = errors.Join(err, fmt.Errorf("there are %v", count))
		}
		return err
	})
}
