//go:build e2e

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// envBuf names an installed buf. Without it buf is compiled, which takes minutes.
const envBuf = "DENGBEI_BUF"

// changeableConstants are exported constants whose value is meant to change between releases.
var changeableConstants = []string{"registry.BuildLevel"}

// changedNames lie outside the packages for other programs, and were changed on purpose.
var changedNames = []string{"(*node/account.Store).UndoReplacement"}

// newMethod matches a further method of a gRPC client. Programs get their clients from package rpc, and implement none.
var newMethod = regexp.MustCompile(`^interface\{.*grpc\.CallOption.*\}\.\w+: added$`)

func TestGoNames(t *testing.T) {
	t.Parallel()
	changes := mustOutput(t, filepath.Join(current.src, ".ci", "tools"), "go", "run", "./apicheck", newest.src, current.src)
	for change := range strings.Lines(changes) {
		change = strings.TrimSpace(change)
		name, how, _ := strings.Cut(change, ": ")

		newValue := strings.HasPrefix(how, "value changed") && slices.Contains(changeableConstants, name)
		if !newValue && !slices.Contains(changedNames, name) && !newMethod.MatchString(change) {
			t.Error(change)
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
