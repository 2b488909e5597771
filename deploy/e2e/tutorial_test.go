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
	"dengbei/node/client/launch"
)

// TestTutorial runs docs/examples/rehearsal.sh. Only the ports differ.
func TestTutorial(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three nodes: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "bash")
	script := textOf(t, "../../docs/examples/rehearsal.sh")
	script = regexp.MustCompile(`\b74\d\d\b`).ReplaceAllStringFunc(script, func(string) string {
		ports, err := launch.FreePorts(1)
		must(t, err)
		return strconv.Itoa(ports[0])
	})

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	// The script's trap stops the nodes when a command fails. The process group does so on a timeout.
	cmd := exec.CommandContext(ctx, "bash", "-xc", script)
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
