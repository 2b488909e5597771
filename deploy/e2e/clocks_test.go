//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// envClocks has TestClocksAnHourApart run if it is "1". That builds everything anew, for Linux has one wall clock for all processes.
const envClocks = "DENGBEI_E2E_CLOCKS"

// TestClocksAnHourApart has one centre an hour ahead of the voters and one an hour behind. Each holds the other's copies, and is drilled.
func TestClocksAnHourApart(t *testing.T) {
	if os.Getenv(network.EnvRun) != "1" || os.Getenv(envClocks) != "1" {
		t.Skipf("builds the program on another standard library: set %s=1 and %s=1 to run it", network.EnvRun, envClocks)
	}
	n := network.Start(t, withWrongClocks(t), []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Holders: []string{"330102", "330282"}},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.622, Latitude: 29.860, Holders: []string{"330102", "330282"}},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250, Holders: []string{"330200", "330282"}, Env: []string{"CLOCK=ahead"}},
		{Code: "330282", Name: "慈溪市", Longitude: 121.266, Latitude: 30.170, Holders: []string{"330000", "330102"}, Env: []string{"CLOCK=behind"}},
	})
	all := pack(t, n.Centres, "时钟", 8)
	handIn(t.Context(), all, 4).wait(t)
	for i, want := range []time.Duration{0, 0, time.Hour, -time.Hour} {
		if off := time.Until(time.UnixMilli(all[i].receipt.GetReceivedAtMillis())); off.Round(time.Hour) != want {
			t.Fatalf("the clock of %s is off by %s; want %s", all[i].centre.Code, off, want)
		}
	}
	registered(t, n, time.Minute)
	awaitOffsite(t, all, 2)
	checkLog(t, n, all)
	checkCertificates(t, n, all)
	for _, c := range n.Centres {
		byTwo(t, n, c, "drill run --whole")
	}
}

// withWrongClocks builds programs whose [time.Now] goes by CLOCK in their environment.
func withWrongClocks(t *testing.T) network.Programs {
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	must(t, err)
	dir, source := t.TempDir(), filepath.Join(strings.TrimSpace(string(root)), "src", "time")
	text, err := os.ReadFile(filepath.Join(source, "time.go"))
	must(t, err)
	replace := map[string]string{}
	for name, content := range map[string]string{
		"time.go": strings.Replace(string(text), "mono := runtimeNow()", "mono := runtimeNow(); sec += offBy", 1),
		"off.go":  `package time; import "syscall"; var how, _ = syscall.Getenv("CLOCK"); var offBy = map[string]int64{"ahead": 3600, "behind": -3600}[how]`,
	} {
		replace[filepath.Join(source, name)] = filepath.Join(dir, name)
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	must(t, err, os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600))
	p, err := network.Build(t.Context(), dir, "-overlay", filepath.Join(dir, "overlay.json"))
	must(t, err)
	return p
}
