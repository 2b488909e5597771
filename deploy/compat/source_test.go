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

// newMethod matches a further method of a gRPC client. Programs get their clients from package rpc, and implement none.
var newMethod = regexp.MustCompile(`^interface\{.*grpc\.CallOption.*\}\.\w+: added$`)

// promisedPackages returns those that a release's manual offers to other programs, or uses in its example.
func promisedPackages(t *testing.T, b build) (patterns []string) {
	t.Helper()
	page := func(name string) string {
		text, err := os.ReadFile(filepath.Join(b.src, "docs", "reference", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	_, table, _ := strings.Cut(page("go-packages.md"), "### For other programs")
	table, _, _ = strings.Cut(table, "\n#")

	offered := regexp.MustCompile("`([a-z/]+)`").FindAllStringSubmatch(table, -1)
	imported := regexp.MustCompile(`(?m)^\t"dengbei/([a-z/]+)"$`).FindAllStringSubmatch(page("go-example.md"), -1)
	if len(offered) == 0 || len(imported) == 0 {
		t.Fatalf("the manual of %s offers %d packages, and its example imports %d", b.name, len(offered), len(imported))
	}
	for _, m := range slices.Concat(offered, imported) {
		patterns = append(patterns, "./"+m[1])
	}
	return patterns
}

func TestGoNames(t *testing.T) {
	t.Parallel()
	args := append([]string{"run", "./apicheck", newest.src, current.src}, promisedPackages(t, newest)...)
	changes := mustOutput(t, filepath.Join(current.src, ".ci", "tools"), "go", args...)
	for change := range strings.Lines(changes) {
		change = strings.TrimSpace(change)
		name, how, _ := strings.Cut(change, ": ")

		newValue := strings.HasPrefix(how, "value changed") && slices.Contains(changeableConstants, name)
		if !newValue && !newMethod.MatchString(change) {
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
