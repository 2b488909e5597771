//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"io"
	"net/http"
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
	input := t.TempDir()
	must(t, os.WriteFile(filepath.Join(input, "通知.txt"), []byte("关于退休的通知\n"), 0o600))
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	cmd := exec.CommandContext(ctx, programs.Dengbei, "demo", "--serve", "--input", input, "--dir", t.TempDir())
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

	var printed, address string
	for lines := bufio.NewScanner(out); address == "" && lines.Scan(); {
		printed += lines.Text() + "\n"
		address = regexp.MustCompile(`http://127\.0\.0\.1:\d+/\w+/`).FindString(lines.Text())
	}
	if address == "" {
		t.Fatalf("the demo printed no address:\n%s", printed)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Get(address + "records")
	must(t, err)
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	must(t, err)
	if answer.StatusCode != http.StatusOK || !strings.Contains(string(page), "登记员") || !regexp.MustCompile(`\d{6}-\d{4}-\d{6}-`).Match(page) {
		t.Errorf("%s; want the registrar's list of records:\n%s", answer.Status, page)
	}
}
