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

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/deploy/e2e/network"
)

// agentService installs the agent as a service, lets it submit a folder, and removes it.
func (w *wine) agentService(t *testing.T, node, credential string) {
	dir := filepath.Join(t.TempDir(), "Program Files")
	watched := lay(t, map[string]string{"通知/" + strings.Repeat(strings.Repeat("d", 70)+"/", 4) + "正文.txt": "予以登记", "通知/完成.txt": "完成"})
	text, err := simplifiedchinese.GBK.NewEncoder().String(fmt.Sprintf(
		"node: %s\r\ncredential: %s\r\nstate: 状态\r\njobs:\r\n  - {name: 收文, folder: '%s', marker: 完成.txt, every: 10s}\r\n", node, w.path(credential), w.path(watched)))
	file := filepath.Join(dir, "agent.yaml")
	must(t, err, os.Mkdir(dir, 0o755), os.WriteFile(file, []byte(text), 0o644), os.Chmod(file, 0o666))
	config := "--config=" + w.path(file)
	agent := func(status int, want string, args ...string) {
		t.Helper()
		if out, said := w.run(t, status, append([]string{"agent"}, args...)...); !strings.Contains(out+said, want) {
			t.Errorf("agent %s says %q; want %q", args, out+said, want)
		}
	}
	agent(0, "agent.yaml (Everyone)", "check", w.path(file))
	must(t, os.Chmod(file, 0o644))
	agent(0, "", "run", "--due", config)
	agent(0, "0 received", "status", config) // nothing was due
	agent(0, "is installed", "service", "install", config)
	agent(3, "installed already", "service", "install", config)
	agent(0, "is running", "service", "start")
	network.Until(t, 3*time.Minute, "the service has a receipt", func(context.Context) error {
		if log := textOf(t, filepath.Join(dir, "状态", "agent.log")); !strings.Contains(log, "handed in") {
			return fmt.Errorf("its log is %s", log)
		}
		return nil
	})
	agent(0, "has stopped", "service", "stop")
	if log := textOf(t, filepath.Join(dir, "状态", "agent.log")); !strings.HasSuffix(log, `"the agent has stopped"}`+"\n") || strings.Contains(log, "others can") {
		t.Errorf("the log is %s", log)
	}
	agent(0, "1 received", "status", config)
	if info, err := os.Stat(filepath.Join(dir, "状态")); err != nil || info.Mode()&0o007 != 0 { // Wine's form of the rights of Everyone
		t.Errorf("the state directory is %v, %v; want it private", info, err)
	}
	must(t, os.WriteFile(file, nil, 0o644))
	agent(3, "has not started", "service", "start")
	agent(0, "is removed", "service", "remove")
	agent(3, "not installed", "service", "start")
}

// packageTests runs the tests of a package that are about an office's machine.
func (w *wine) packageTests(t *testing.T, pkg string) {
	program := filepath.Join(w.dir, filepath.Base(pkg)+".test.exe")
	buildForWindows(t, []string{"test", "-c", "-vet=off"}, program, pkg)
	if out, _ := w.runProgram(t, program, 0, "-test.run", "^TestOffice", "-test.v"); !strings.Contains(out, "--- PASS") || strings.Contains(out, "--- SKIP") {
		t.Errorf("not all tests of %s have run:\n%s", pkg, out)
	}
}
