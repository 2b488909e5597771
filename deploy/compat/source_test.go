//go:build e2e

package compat

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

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
	mustOutput(t, current.src, "go", "tool", "-modfile=.ci/tools/go.mod", "buf", "breaking",
		"--config", ".ci/buf.yaml", "--against", newest.src, "--against-config", ".ci/buf.yaml")
}
