//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// The demo's limits on time are for a machine that does nothing else, so this test runs alone.
func TestDemoServesASignedInConsole(t *testing.T) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts five nodes: set %s=1 to run it", network.EnvRun)
	}
	input, dir := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(input, "通知.txt"), []byte("关于退休的通知\n"), 0o600))
	must(t, os.WriteFile(filepath.Join(input, "目录.csv"), []byte("档号,题名\nJ001-WS·1995·Y-0001,关于退休的通知\n"), 0o600))
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	cmd := exec.CommandContext(ctx, programs.Dengbei, "demo", "--serve", "--input", input, "--dir", dir)
	cmd.Env = append(os.Environ(), "LC_ALL=zh_CN.UTF-8")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, err := cmd.StdoutPipe()
	must(t, err)
	cmd.Stderr = cmd.Stdout
	must(t, cmd.Start())
	defer func() {
		cancel()
		_, _ = io.Copy(io.Discard, out)
		_ = cmd.Wait() // it was interrupted
	}()

	printed, addresses, line := "", map[string]string{}, regexp.MustCompile(`(http://127\.0\.0\.1:\d+/\w+/)\w* .* (\w+)$`)
	for lines := bufio.NewScanner(out); addresses["unit"] == "" && lines.Scan(); {
		if printed += lines.Text() + "\n"; line.MatchString(lines.Text()) {
			m := line.FindStringSubmatch(lines.Text())
			addresses[m[2]] = m[1]
		}
	}
	if len(addresses) != 7 {
		t.Fatalf("the demo printed no address for the province, each role and a unit:\n%s", printed)
	}
	if !strings.Contains(printed, "330282 慈溪市只有两名工作人员") || strings.Contains(printed, "%!") {
		t.Errorf("the timeline does not tell of the small county in Chinese:\n%s", printed)
	}
	for account, stays := range map[string]bool{"operator": true, "registrar": true, "security": false, "auditor": false, "custodian": false} {
		ask := exec.CommandContext(ctx, programs.Dengbei, "account", "sessions", "--as", account, "--config", filepath.Join(dir, "config", "330282.yaml"))
		if said, err := ask.CombinedOutput(); (err == nil) != stays {
			t.Errorf("the small county's %s can work: %t; want %t\n%s", account, err == nil, stays, said)
		}
	}

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, tt := range []struct{ who, page, want string }{
		{"province", "network", `(?s)1 个下级中心失联、不能恢复.*慈溪市.*不能恢复(.*good">正常){3}`},
		{"registrar", "records", `(?s)登记员.*\d{6}-\d{4}-\d{6}-`},
		{"registrar", "submissions?state=inspected", `民政局\d{4}年度文书档案（示例）`},
		{"custodian", "items?text=" + url.QueryEscape("海塘加固"), `J047-WS·\d{4}·Y-0002`},
		{"custodian", "uses", "编写部门志"},
		{"security", "people", "安全保密管理员"},
		{"auditor", "audit?text=" + url.QueryEscape("宁波市民政局 提出利用申请"), `330200-\d{4}-\d{6}-`},
		{"unit", "records", `民政局\d{4}年度文书档案（示例）`},
	} {
		var page []byte
		for deadline := time.Now().Add(time.Minute); !regexp.MustCompile(tt.want).Match(page); <-time.After(100 * time.Millisecond) {
			if time.Now().After(deadline) { // the item index and the inspection run in the background
				t.Fatalf("%s of the %s lacks %s:\n%s", tt.page, tt.who, tt.want, page)
			}
			answer, err := client.Get(addresses[tt.who] + tt.page)
			must(t, err)
			page, err = io.ReadAll(answer.Body)
			must(t, err, answer.Body.Close())
			if answer.StatusCode != http.StatusOK {
				t.Fatalf("%s of the %s: %s", tt.page, tt.who, answer.Status)
			}
		}
	}
}

func TestDemoWithFullStaffClosesNoAccount(t *testing.T) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts five nodes: set %s=1 to run it", network.EnvRun)
	}
	input, dir := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(input, "通知.txt"), []byte("关于退休的通知\n"), 0o600))

	said, err := exec.CommandContext(t.Context(), programs.Dengbei, "demo", "--full-staff", "--keep", "--input", input, "--dir", dir).CombinedOutput()
	if err != nil {
		t.Fatalf("demo: %v\n%s", err, said)
	}

	accounts, err := os.ReadFile(filepath.Join(dir, "centres", "330282", "accounts.json"))
	must(t, err)
	if !strings.Contains(string(accounts), `"custodian"`) || strings.Contains(string(accounts), `"closed"`) {
		t.Error("the county 330282 has lost an officer")
	}
}
