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
	eachRelease(t, func(t *testing.T, old build) {
		for change := range strings.Lines(mustOutput(t, filepath.Join(current.src, ".ci", "tools"), "go", "run", "./apicheck", old.src, current.src)) {
			if name, _, ok := strings.Cut(change, ": value changed"); !ok || !slices.Contains(changeableConstants, name) {
				t.Error(strings.TrimSpace(change))
			}
		}
	})
}

func TestProtoFiles(t *testing.T) {
	eachRelease(t, func(t *testing.T, old build) {
		mustOutput(t, current.src, "go", "tool", "-modfile=.ci/tools/go.mod", "buf", "breaking",
			"--config", ".ci/buf.yaml", "--against", old.src, "--against-config", ".ci/buf.yaml")
	})
}
