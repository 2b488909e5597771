//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// TestGoExample builds the manual's program with the manual's go.mod, from the module cache alone, and registers a record with it.
func TestGoExample(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{{Code: "330100", Voter: true}})
	c := n.Centres[0]

	// This program needs only some of the replacements, so its build would not miss the others.
	module := manualBlock(t, "reference/go-packages.md", "gomod")
	for _, line := range regexp.MustCompile(`\S+ => .*`).FindAllString(textOf(t, "../../go.mod"), -1) {
		if want := strings.Replace(line, "=> ./", "=> ../dengbei/", 1); !strings.Contains(module, want) {
			t.Errorf("the manual's go.mod lacks %s", want)
		}
	}

	root, err := network.ModuleRoot()
	must(t, err)

	// Resolving the client's requirements takes every go.mod of the graph, which building this tree does not download.
	chunktest.Run(t, exec.CommandContext(t.Context(), "go", "-C", root, "mod", "graph"))

	dir := filepath.Join(t.TempDir(), "client")
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.Symlink(root, filepath.Join(dir, "..", "dengbei")))
	notice := strings.Repeat("请于年底前移交档案。\n", 5000) // several pieces
	for name, text := range map[string]string{
		"go.mod":  module,
		"go.sum":  textOf(t, "../../go.sum"), // in place of the checksum database
		"main.go": manualBlock(t, "reference/go-example.md", "go"),
		"通知.txt":  notice,
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	run := func(program string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		cmd.Env = append(cmd.Environ(), "GOPROXY=off", "GOSUMDB=off", "GOWORK=off")
		out, err := cmd.Output()
		must(t, err)
		return strings.TrimSpace(string(out))
	}
	// go mod tidy would also fetch what the tests of dependencies import.
	run("go", "build", "-mod=mod", "-tags=", "-buildvcs=false", ".")

	args := []string{c.Config.Peer.Listen, n.Path("registrants", c.Code), "关于档案移交的通知", "通知.txt"}
	id := run("./client", args...)
	network.Until(t, 2*time.Minute, "the record has a number", func(ctx context.Context) error {
		s, err := c.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
		if err == nil && (len(s.GetNumbers()) != 1 || s.GetSizeBytes() != uint64(len(notice))) {
			err = fmt.Errorf("the submission is %v", s)
		}
		return err
	})
	if again := run("./client", args...); again != id {
		t.Errorf("a second run gives submission %s; want %s", again, id)
	}
}
