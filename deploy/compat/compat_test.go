//go:build e2e

package compat

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/release"
	"dengbei/node/version"
	"dengbei/registry"
)

// build is one version of the product.
type build struct {
	name  string
	level int    // format level of a release
	src   string // directory of its sources
	bin   string // directory of its programs
}

func (b build) program(name string) string { return filepath.Join(b.bin, name) }

func (b build) programs() network.Programs {
	return network.Programs{Dengbei: b.program("dengbei"), Verify: b.program("dengbei-verify")}
}

var (
	onlyNewest = flag.Bool("newest", false, "build and test only the newest release")
	oldest     = flag.String("since", release.All()[0].Version, "build and test only the releases from this `version` on")
)

// Made once by TestMain.
var (
	current  build
	released []build // oldest first
	newest   build   // has the names and commands of all releases before it
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Setenv("LC_ALL", "C.UTF-8") // the tests read English help
	if err := buildAndRun(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func buildAndRun(m *testing.M) error {
	if *onlyNewest {
		*oldest = release.Newest().Version
	}
	first := releaseIndex(*oldest)
	if first < 0 {
		return fmt.Errorf("-since %s: no release has this version", *oldest)
	}

	root, err := network.ModuleRoot()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "dengbei-compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	programs, err := network.Build(context.Background(), dir)
	if err != nil {
		return err
	}
	current = build{name: "this tree", src: root, bin: filepath.Dir(programs.Dengbei)}
	for _, r := range release.All()[first:] {
		src, bin, err := r.Build(root, cmp.Or(os.Getenv(release.EnvBuilds), dir))
		if err != nil {
			return err
		}
		newest = build{name: r.Version, level: r.Level, src: src, bin: bin}
		released = append(released, newest)
	}
	m.Run() // its result is the exit status when TestMain returns
	return nil
}

// since reports whether b is the release with a version, or a later one. Levels do not tell, since two releases may share one.
func (b build) since(version string) bool {
	return releaseIndex(b.name) >= releaseIndex(version)
}

// releaseOf returns the release with a version.
func releaseOf(version string) release.Release {
	return release.All()[releaseIndex(version)]
}

func releaseIndex(version string) int {
	return slices.IndexFunc(release.All(), func(r release.Release) bool { return r.Version == version })
}

// eachRelease runs a check against every release.
func eachRelease(t *testing.T, check func(t *testing.T, old build)) {
	t.Helper()
	eachReleaseIf(t, func(build) bool { return true }, check)
}

// precedingRelease runs a check against the only release whose programs work beside this build.
func precedingRelease(t *testing.T, check func(t *testing.T, old build)) {
	t.Helper()
	eachReleaseIf(t, func(b build) bool { return b == newest }, check)
}

// eachReleaseIf is eachRelease for the releases to which a check applies.
func eachReleaseIf(t *testing.T, applies func(build) bool, check func(t *testing.T, old build)) {
	t.Helper()
	t.Parallel()
	if !slices.ContainsFunc(released, applies) {
		t.Skip("applies only to older releases: run it without -newest and -since")
	}
	for _, old := range released {
		if applies(old) {
			t.Run(old.name, func(t *testing.T) {
				t.Parallel()
				check(t, old)
			})
		}
	}
}

// output runs a program in dir and returns its standard output. An error carries all that it printed.
func output(dir, program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	var stdout, stderr bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(program), strings.Join(args, " "), err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

func mustOutput(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	out, err := output(dir, program, args...)
	check(t, err)
	return out
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestVersionIsAfterTheReleases(t *testing.T) {
	var is, last [2]int
	_, err := fmt.Sscanf(version.String()+" "+newest.name, "%d.%d %d.%d", &is[0], &is[1], &last[0], &last[1])
	if err != nil || slices.Compare(is[:], last[:]) <= 0 {
		t.Errorf("version = %s (%v); want a number above %d.%d", version.String(), err, last[0], last[1])
	}
}

func TestMinLevelIsThatOfThePrecedingRelease(t *testing.T) {
	if registry.MinLevel != newest.level {
		t.Errorf("registry.MinLevel = %d; want %d, as in release %s", registry.MinLevel, newest.level, newest.name)
	}
}

func TestMissingHistoryIsNamed(t *testing.T) {
	_, _, err := release.Newest().Build(t.TempDir(), t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("Build outside a repository = %v; want the remedy", err)
	}
}
