//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// TestDivisionIsReplaced has 绍兴县 register under 330621. The next release knows that it became 柯桥区, 330603, which joins, while the old
// centre is removed. The old certificate holds, and the new centre answers for the record.
func TestDivisionIsReplaced(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("builds a program and starts four processes: set %s=1 to run it", network.EnvRun)
	}
	const old, now = "330621", "330603"
	n := network.Start(t, before2013(t), []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267},
		{Code: "330600", Name: "绍兴市", Voter: true, Longitude: 120.582, Latitude: 29.997},
		{Code: old, Name: "绍兴县", Longitude: 120.495, Latitude: 30.081, Holders: []string{"330600"}},
	})
	province, county := n.Centres[0], n.Centre(old)
	d := deliver(t, county, "土地承包经营权登记")
	handIn(t.Context(), []*delivery{d}, 1).wait(t)
	registered(t, n, time.Minute)
	checkLog(t, n, []*delivery{d})
	raw, err := awaitCertificate(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	saved, policy := n.Path("certificate"), n.Path("policy.txt")
	if err := os.WriteFile(saved, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := n.CLI(t.Context(), nil, "policy", "get", "--config", province.File, "-o", policy); err != nil {
		t.Fatal(err)
	}

	n.Programs = programs
	for _, c := range n.Centres {
		c.Stop(t)
		c.Start(t)
	}
	heir, err := n.Join(t.Context(), network.Spec{Code: now, Name: "柯桥区", Longitude: 120.495, Latitude: 30.081})
	if err != nil {
		t.Fatal(err)
	}
	cancel := []string{"record", "cancel", d.number, "--reason", "重复登记", "--config", heir.File}
	if err := n.CLI(t.Context(), nil, cancel...); err == nil || !strings.Contains(err.Error(), "by authority "+old) {
		t.Errorf("%s cancels while %s is a member: %v", now, old, err)
	}
	deputy := n.Path("deputy")
	province.AddOfficer(t, "deputy", identity.Registrar, deputy)
	for _, args := range [][]string{
		{"network", "remove", old, "--reason", "撤县设区", "--config", province.File},
		{"network", "approve-removal", old, "--node", province.Config.Peer.Listen, "--credential", deputy},
	} {
		network.Until(t, time.Minute, args[1], func(ctx context.Context) error { return n.CLI(ctx, nil, args...) })
	}
	awaitRole(t, province, county, "")
	county.Destroy(t)

	newest := n.Path("newest-policy.txt")
	if err := n.CLI(t.Context(), nil, "policy", "get", "--config", heir.File, "-o", newest); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{policy, newest} {
		var v struct {
			OK        bool   `json:"ok"`
			Authority string `json:"authority"`
			Now       string `json:"authority_now"`
		}
		if err := n.CLI(t.Context(), &v, "certificate", "verify", saved, "--policy", file); err != nil || !v.OK || v.Authority != old || v.Now != now {
			t.Errorf("the certificate under %s: %+v, %v", filepath.Base(file), v, err)
		}
	}
	network.Until(t, time.Minute, now+" answers", func(ctx context.Context) error { return n.CLI(ctx, nil, cancel...) })
}

// before2013 returns the programs with a table of divisions that knows 330621 and nothing of 330603. It replaces the embedded table in a
// copy of the executable, because a build would compile most packages again.
func before2013(t *testing.T) network.Programs {
	t.Helper()
	root, err := network.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	table := filepath.Join(root, "registry", "internal", "division", "divisions.csv")
	text, err := os.ReadFile(table)
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	for row := range strings.Lines(string(text)) {
		switch code, _, _ := strings.Cut(row, ","); code {
		case "330603":
		case "330621":
			rows = append(rows, "330621,绍兴县,,,,,\n")
		default:
			rows = append(rows, row)
		}
	}
	older := strings.Join(rows, "")
	older += strings.Repeat("\n", len(text)-len(older)) // CSV ignores empty lines
	executable, err := os.ReadFile(programs.Dengbei)
	must(t, err)
	if count := bytes.Count(executable, text); count != 1 {
		t.Fatalf("the program holds the table %d times; want once", count)
	}
	p := programs
	p.Dengbei = filepath.Join(t.TempDir(), "dengbei")
	syscall.ForkLock.RLock() // a child that inherited the open file would make exec fail with ETXTBSY
	defer syscall.ForkLock.RUnlock()
	must(t, os.WriteFile(p.Dengbei, bytes.Replace(executable, text, []byte(older), 1), 0o700))
	return p
}
