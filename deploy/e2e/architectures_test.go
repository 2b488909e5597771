//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
)

// envArchitectures names a directory with the programs of each architecture, as `.ci/run architectures` makes it.
const envArchitectures = "DENGBEI_ARCHITECTURES"

// TestArchitectures passes one data directory from each architecture to each other. Each adds a record, restores and verifies all, and is killed.
func TestArchitectures(t *testing.T) {
	dir := os.Getenv(envArchitectures)
	if dir == "" {
		t.Skip("needs emulators: bash .ci/run architectures")
	}
	n := network.Start(t, programs, []network.Spec{{Code: "330100", Voter: true, Timing: "wan", More: "authority_sm2: true\n"}})
	c, policy := n.Centres[0], n.Path("policy.txt")
	var numbers []string
	for i, arch := range []string{"amd64", "arm64", "loong64", "amd64", "loong64", "arm64", "amd64"} {
		c.Kill(t)
		c.Program = filepath.Join(dir, arch, "dengbei")
		n.Programs.Dengbei = c.Program
		c.Start(t)
		var v struct {
			Submissions [1]struct{ Submission struct{ Numbers [1]string } }
		}
		must(t, n.CLI(t.Context(), &v, "submit", lay(t, map[string]string{"扫描件.bin": string(content(fmt.Sprint(i), 1<<20))}), "--title", "养老保险",
			"--wait", "published", "--config", c.File, "--credential", n.Path("registrants", c.Code)))
		if numbers = append(numbers, v.Submissions[0].Submission.Numbers[0]); i == 0 {
			must(t, n.CLI(t.Context(), nil, "policy", "get", "-o", policy, "--config", c.File))
		}
		target := n.Path(fmt.Sprint("restored-", i))
		must(t, n.CLI(t.Context(), nil, append([]string{"restore", "--reason", "核对", "--layout", "records", "--target", target, "--policy", policy, "--config", c.File}, numbers...)...))
		for j, number := range numbers {
			folder := filepath.Join(target, number)
			if len(numbers) == 1 {
				folder = target
			}
			if textOf(t, filepath.Join(folder, "data", "扫描件.bin")) != string(content(fmt.Sprint(j), 1<<20)) {
				t.Errorf("%s restores other bytes of %s", arch, number)
			}
		}
		if log := textOf(t, c.LogFile()); strings.Contains(log, `"alarm":"healed"`) || strings.Contains(log, "rebuilt") {
			t.Fatalf("%s takes something for damaged:\n%s", arch, log)
		}
		t.Logf("%s has restored %d records", arch, len(numbers))
	}
}
