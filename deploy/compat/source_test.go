//go:build e2e

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// envBuf names an installed buf. Without it buf is compiled, which takes minutes.
const envBuf = "DENGBEI_BUF"

// changeableConstants are exported constants whose value is meant to change between releases.
var changeableConstants = []string{"registry.BuildLevel"}

func TestGoNames(t *testing.T) {
	t.Parallel()
	changes := mustOutput(t, filepath.Join(current.src, ".ci", "tools"), "go", "run", "./apicheck", newest.src, current.src)
	for change := range strings.Lines(changes) {
		if name, _, ok := strings.Cut(change, ": value changed"); !ok || !slices.Contains(changeableConstants, name) {
			t.Error(strings.TrimSpace(change))
		}
	}
}

func TestProtoFiles(t *testing.T) {
	t.Parallel()
	buf := []string{"go", "tool", "-modfile=.ci/tools/go.mod", "buf"}
	if installed, err := exec.LookPath(os.Getenv(envBuf)); err == nil {
		buf = []string{installed}
	}
	mustOutput(t, current.src, buf[0], append(buf[1:], "breaking",
		"--config", ".ci/buf.yaml", "--against", newest.src, "--against-config", ".ci/buf.yaml")...)
}
