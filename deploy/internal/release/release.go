// Package release lists the releases, and builds them from git history for the tests that upgrade from them.
package release

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// EnvBuilds names a directory that keeps the sources and programs of releases, so that several test runs build each once.
const EnvBuilds = "DENGBEI_COMPAT_BUILDS"

// Release is a released commit.
type Release struct {
	Version, Commit string
	Level           int // its registry.BuildLevel
}

// All returns the releases, oldest first.
func All() []Release {
	return []Release{
		{"0.1", "9db7279", 3},
		{"0.2", "e2a0b149", 4},
		{"0.3", "de48a189", 5},
		{"0.4", "0808651c", 6},
		{"0.5", "29eb2d8b", 7},
		{"0.6", "c4079060", 8},
	}
}

// Newest returns the last release.
func Newest() Release { return All()[len(All())-1] }

// Build exports the release from a git repository and builds it below dir, unless both are done. It returns the directories of the
// sources and of the programs. The build has the caller's environment, so that it shares the build cache.
func (r Release) Build(repository, dir string) (sources, programs string, err error) {
	if programs, err = filepath.Abs(filepath.Join(dir, r.Commit)); err != nil {
		return "", "", err
	}
	if err := os.MkdirAll(programs, 0o700); err != nil {
		return "", "", err
	}
	lock, err := os.Open(programs)
	if err != nil {
		return "", "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil { // another test binary may be building it
		return "", "", err
	}
	sources = filepath.Join(programs, "src")
	if err := r.export(repository, sources); err != nil {
		return "", "", err
	}
	if sources, err = filepath.EvalSymlinks(sources); err != nil { // go list wants the real directory
		return "", "", err
	}
	args := r.BuildArgs(programs + "/")
	if r == Newest() {
		args = append(args, "./cmd/dengbei-pack") // no test runs an older one
	}
	if err := run(sources, "go", append(args, "./cmd/dengbei", "./cmd/dengbei-verify")...); err != nil {
		return "", "", fmt.Errorf("build release %s: %w", r.Version, err)
	}
	return sources, programs, nil
}

// BuildArgs returns the arguments of the go command, up to the packages, with which the release is built.
func (r Release) BuildArgs(output string) []string {
	args := []string{"build", "-buildvcs=false", "-o", output}
	if r != Newest() { // few of its own packages are in the cache, and they compile a fifth faster without optimisation
		args = append(args, "-gcflags=dengbei/...=-N -l -dwarf=false")
	}
	return args
}

// export writes the release's files to dir, unless an earlier run has.
func (r Release) export(repository, dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	partial, archive := dir+".partial", dir+".tar"
	if err := os.MkdirAll(partial, 0o700); err != nil {
		return err
	}
	if err := run(repository, "git", "archive", "--output", archive, r.Commit); err != nil {
		return fmt.Errorf("release %s must be in the git history (in a shallow clone run git fetch --unshallow): %w", r.Commit, err)
	}
	if err := run(partial, "tar", "-xf", archive); err != nil {
		return err
	}
	return errors.Join(os.Remove(archive), os.Rename(partial, dir))
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOGC=400") // the compiler then spends less time on garbage collection
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
