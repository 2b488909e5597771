//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/launch"
)

// TestTutorial runs the shell blocks of docs/operations/rehearsal.md in one shell, as a reader would. Only the ports differ.
func TestTutorial(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three nodes: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "bash")
	var script string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(textOf(t, "../../docs/operations/rehearsal.md"), -1) {
		script += block[1]
	}
	script = regexp.MustCompile(`\b74\d\d\b`).ReplaceAllStringFunc(script, func(string) string {
		ports, err := launch.FreePorts(1)
		must(t, err)
		return strconv.Itoa(ports[0])
	})

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	// The trap stops the nodes when a command fails. The process group does so on a timeout.
	cmd := exec.CommandContext(ctx, "bash", "-exc", "trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n"+script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + filepath.Dir(programs.Dengbei) + ":" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, want := range []string{"certificate.txt: holds", "2 off-site copies", "every file compared equals its certificate", "are exactly as registered"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the tutorial never printed %q:\n%s", want, out)
		}
	}
}
