//go:build e2e

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// TestRegisterOfUnits takes a volunteer through its application and a unit through its annual report, on the command line, and has the
// province look on.
func TestRegisterOfUnits(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250},
	})
	county, province := n.Centre("330102"), n.Centre("330000")
	run := func(into any, args ...string) {
		t.Helper()
		if err := n.CLI(t.Context(), into, args...); err != nil {
			t.Fatal(err)
		}
	}
	refused := func(want string, args ...string) {
		t.Helper()
		if err := n.CLI(t.Context(), nil, args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("dengbei %s: %v; want %q", strings.Join(args, " "), err, want)
		}
	}
	as := func(dir string, args ...string) []string {
		return slices.Concat(args, []string{"--node", county.Config.Peer.Listen, "--credential", dir})
	}
	officer := func(args ...string) []string { return append(args, "--config", county.File) }

	// A volunteer hands in once the authority has approved the application.
	family := n.Path("family")
	run(nil, officer("registrant", "add", "330102/p0001", "--person", "登记人甲", "--contact", "某街道1号", "--out", family)...)
	folder := filepath.Join(t.TempDir(), "家谱")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "正文.txt"), []byte("家谱"), 0o600); err != nil {
		t.Fatal(err)
	}
	refused("once its authority has approved", as(family, "submit", folder)...)
	run(nil, as(family, "registrant", "apply", "--reason", "家谱")...)
	run(nil, officer("registrant", "approve", "330102/p0001")...)
	run(nil, as(family, "submit", folder, "--wait", "registered")...)

	// A unit that was there last year has to report for it; the province sees that it has not.
	year := strconv.Itoa(time.Now().In(time.FixedZone("UTC+8", 8*3600)).Year() - 1)
	run(nil, officer("registrant", "add", "330102/mzj", "--name", "上城区民政局", "--scope", "livelihood", "--on", year+"-01-01")...)
	mzj := n.Path("mzj")
	run(nil, officer("registrant", "add", "330102/mzj", "--name", "上城区民政局", "--out", mzj)...)
	type reports struct {
		Of    int `json:"units_in_scope"`
		Units []struct {
			Region string `json:"region"`
			Number string `json:"number"`
		} `json:"units"`
	}
	missing := func(want int) {
		t.Helper()
		network.Until(t, time.Minute, "the province knows what is missing", func(ctx context.Context) error {
			var r reports
			err := n.CLI(ctx, &r, "report", "missing", "--year", year, "--area", "330100", "--config", province.File)
			if err == nil && (r.Of != 1 || len(r.Units) != want) {
				return os.ErrNotExist
			}
			return err
		})
	}
	missing(1)
	form := n.Path("report.txt")
	run(nil, "report", "form", "--year", year, "-o", form)
	text, err := os.ReadFile(form)
	if err != nil {
		t.Fatal(err)
	}
	filled := strings.NewReplacer("案卷数:", "案卷数: 12", "电子档案件数:", "电子档案件数: 30", "\n件数:", "\n件数: 40", "电子档案数据量:", "电子档案数据量: 1.5", "数字档案室:", "数字档案室: 是").Replace(string(text))
	if err := os.WriteFile(form, []byte(filled), 0o600); err != nil {
		t.Fatal(err)
	}
	var sent struct {
		Submissions []struct {
			ID string `json:"id"`
		} `json:"submissions"`
	}
	run(&sent, as(mzj, "report", "submit", "--year", year, form, folder+"/正文.txt")...)
	network.Until(t, time.Minute, "an officer accepts the report", func(ctx context.Context) error {
		return n.CLI(ctx, nil, officer("record", "accept", sent.Submissions[0].ID)...)
	})
	missing(0)
	var sums struct {
		Regions []struct {
			Region string `json:"region"`
			Items  uint64 `json:"items"`
			Rooms  uint64 `json:"digital_rooms"`
		} `json:"regions"`
	}
	run(&sums, "report", "statistics", "--year", year, "--area", "330000", "--config", province.File)
	if len(sums.Regions) != 1 || sums.Regions[0].Region != "330102" || sums.Regions[0].Items != 40 || sums.Regions[0].Rooms != 1 {
		t.Errorf("the province adds up %+v; want what the county's unit reports", sums)
	}

	// Renamed, it is found by both names.
	run(nil, officer("registrant", "rename", "330102/mzj", "上城区民政和社会事务局")...)
	for _, name := range []string{"民政局", "社会事务"} {
		var found struct {
			Units []struct {
				Name string `json:"name"`
			} `json:"units"`
		}
		if run(&found, officer("registrant", "list", "--text", name)...); len(found.Units) != 1 || found.Units[0].Name != "上城区民政和社会事务局" {
			t.Errorf("units called %s: %+v", name, found)
		}
	}
}
