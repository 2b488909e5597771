//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"dengbei/deploy/e2e/network"
)

// TestAnotherProvince lets a lone county in Hunan found a network, and follows its city's rights through changes of the table.
func TestAnotherProvince(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{{Code: "430121", Name: "长沙县", Voter: true, Longitude: 113.08, Latitude: 28.25,
		More: "division: {name: 长沙县, parent: \"430000\"}\nauthority_name: 长沙县档案局\n"}})
	ctx, county := t.Context(), n.Centres[0]
	var change struct {
		State          string
		Added, Changed []struct{ Code string }
	}
	divide := func(at *network.Centre, state string, args ...string) {
		t.Helper()
		must(t, n.CLI(ctx, &change, append(append([]string{"network", "division"}, args...), "--config", at.File)...))
		if change.State != state {
			t.Fatalf("%q: %+v; want %s", args, change, state)
		}
	}

	unnamed := writeConfig(t, "430121", "")
	for _, args := range [][]string{{"config", "check"}, {"network", "init", "--name", "other"}} {
		if err := n.CLI(ctx, nil, append(args, "--config", unnamed.File)...); err == nil || !strings.Contains(err.Error(), "division.name") {
			t.Errorf("%q without the division: %v; want a refusal that names the key", args, err)
		}
	}

	list := [][]any{{"代码", "名称", "上级代码"}, {430100, "长沙市", 430000}, {430121, "长沙县", 430100}}
	for i := range 3200 { // as many as the whole country has
		list = append(list, []any{900001 + i, fmt.Sprint("示例自治县", i), 430100})
	}
	file := filepath.Join(lay(t, map[string]string{"区划.xlsx": workbook(t, list...)}), "区划.xlsx")
	if err := n.Alone(ctx, "", nil, "network", "division", "import", file, "--config", county.File); err == nil {
		t.Fatal("one officer has changed the table")
	}
	divide(county, "preview", "import", file, "--dry-run")
	if len(change.Added) != 3201 || len(change.Changed) != 1 {
		t.Fatalf("the list would add %d and change %d; want 3201 and 1", len(change.Added), len(change.Changed))
	}
	must(t, n.CLI(ctx, nil, "network", "division", "import", file, "--config", county.File))
	divide(county, "up to date", "import", file)
	must(t, n.CLI(ctx, nil, "network", "invite", "429004", "--name", "仙桃市", "--parent", "420000", "--config", county.File))
	city, err := n.Join(ctx, network.Spec{Code: "430100", Name: "长沙市", Longitude: 112.94, Latitude: 28.23, Bare: true})
	must(t, err)

	folder := lay(t, map[string]string{"目录.csv": "档号,题名,文件名\nJ012-WS·2023-Y-0001,任职通知,1.txt\n", "1.txt": "任命。"})
	must(t, n.CLI(ctx, nil, "submit", folder, "--wait", "published", "--node", county.Config.Peer.Listen, "--credential", n.Path("registrants", county.Code)))
	var found foundItems
	search := func(ctx context.Context) error {
		return n.CLI(ctx, &found, "item", "list", "--centre", county.Code, "--config", city.File)
	}
	network.Until(t, time.Minute, "the city finds its county's item", func(ctx context.Context) error {
		if err := search(ctx); err != nil || found.Count != 1 {
			return fmt.Errorf("%+v, %v", found, err)
		}
		return nil
	})
	certificate, policy := n.Path("certificate"), n.Path("policy")
	must(t, n.CLI(ctx, nil, "certificate", "get", found.Items[0].Record, "-o", certificate, "--config", county.File))
	must(t, n.CLI(ctx, nil, "policy", "get", "-o", policy, "--config", county.File))
	if out, err := exec.CommandContext(ctx, programs.Verify, "--policy", policy, certificate).CombinedOutput(); err != nil || !strings.Contains(string(out), "430121") {
		t.Errorf("dengbei-verify: %s, %v; want that the certificate of 430121 holds", out, err)
	}

	if _, err := os.Stat("/usr/share/fonts/truetype/wqy"); err != nil {
		t.Log("no Chinese font: the PDF is not tried")
	} else {
		must(t, n.CLI(ctx, nil, "certificate", "pdf", found.Items[0].Record, "-o", n.Path("certificate.pdf"), "--config", county.File))
		pdf, err := os.ReadFile(n.Path("certificate.pdf"))
		author, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String("长沙县档案局")
		if err != nil || !strings.Contains(string(pdf), "/Author ("+strings.ReplaceAll(author, `\`, `\\`)+")") {
			t.Errorf("the PDF: %v; want it issued by 长沙县档案局", err)
		}
	}

	// The centre with the CA consents to its own move by signing it.
	must(t, n.CLI(ctx, nil, "network", "division", "set", county.Code, "--parent", "430000", "--config", county.File))
	if err := search(ctx); err == nil || !strings.Contains(err.Error(), "has no right") {
		t.Errorf("the city searches a county that is directly under the province now: %v; want a refusal", err)
	}

	move := []string{"set", city.Code, "--parent", "420000"}
	divide(county, "waiting for consent", move...)
	divide(city, "preview", append(move, "--dry-run")...)
	must(t, n.CLI(ctx, nil, "network", "division", "consent", "--config", city.File))
	county.Stop(t)
	county.Start(t)
	county.AwaitQuorum(t)
	divide(county, "up to date", move...)
}
