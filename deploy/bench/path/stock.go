package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// stockChain does with stock tools what they can do of the path: two digests of each file, a backup, and two copies of it.
type stockChain struct {
	name            string
	restic, openssl string
	dir             string // has an empty repository, and in "used" the three of a workload
}

// findStock returns the chain with an empty repository, or why its tools cannot be used.
func findStock(ctx context.Context, restic, openssl, dir string) (*stockChain, error) {
	version, err := exec.CommandContext(ctx, restic, "version").Output()
	if err != nil {
		return nil, err
	}
	fields := strings.Fields(string(version))
	if len(fields) < 2 {
		return nil, fmt.Errorf("%s tells no version", restic)
	}
	if _, err := measure(exec.CommandContext(ctx, openssl, "dgst", "-sm3")); err != nil {
		return nil, err
	}
	s := &stockChain{name: "restic " + fields[1] + " and openssl", restic: restic, openssl: openssl, dir: dir}
	if _, err := measure(s.command(ctx, "init", "--repo", filepath.Join(dir, "empty"))); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *stockChain) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.restic, append(args, "--quiet", "--no-cache")...)
	cmd.Env = append(os.Environ(), "RESTIC_PASSWORD=measuring", "RESTIC_FROM_PASSWORD=measuring")
	return cmd
}

// repository returns the path of the backup for 0, and of its copies for 1 and 2.
func (s *stockChain) repository(i int) string { return filepath.Join(s.dir, "used", strconv.Itoa(i)) }

// submit takes one folder after the other through the chain.
func (s *stockChain) submit(ctx context.Context, folders []string) (*usage, error) {
	for i := range 3 {
		if _, err := os.Stat(s.repository(i)); err == nil {
			continue
		}
		if err := os.CopyFS(s.repository(i), os.DirFS(filepath.Join(s.dir, "empty"))); err != nil {
			return nil, err
		}
	}
	before, err := sizeOf(s.repository(0))
	if err != nil {
		return nil, err
	}
	var stages []stage
	for i, folder := range folders {
		digests, err := s.digests(ctx, folder, "")
		if err != nil {
			return nil, err
		}
		copyTo := func(n int) []*exec.Cmd {
			return []*exec.Cmd{s.command(ctx, "copy", "--repo", s.repository(n), "--from-repo", s.repository(0))}
		}
		stages = append(stages, digests, alone(s.command(ctx, "backup", "--repo", s.repository(0), "--tag", strconv.Itoa(i), folder)),
			stage{copyTo(1), copyTo(2)})
	}
	unix.Sync()
	sum, err := measureStages(stages...)
	if err != nil {
		return nil, err
	}
	after, err := sizeOf(s.repository(0))
	sum.stored = after - before
	return sum, err
}

// digests hashes the files of a folder, as they lie below a directory, with both algorithms.
func (s *stockChain) digests(ctx context.Context, folder, below string) (stage, error) {
	const filesPerCommand = 5000
	var files []string
	err := filepath.WalkDir(folder, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			files = append(files, filepath.Join(below, path))
		}
		return err
	})
	both := make(stage, 2)
	for some := range slices.Chunk(files, filesPerCommand) {
		for i, algorithm := range []string{"-sha256", "-sm3"} {
			both[i] = append(both[i], exec.CommandContext(ctx, s.openssl, append([]string{"dgst", algorithm}, some...)...))
		}
	}
	return both, err
}

// stockRestore is what the stock tools needed to bring files back.
type stockRestore struct {
	whole *usage
	bare  time.Duration // of restic restore alone, if it ran
}

// restore restores the folders of the last submit, syncs them and computes both digests.
func (s *stockChain) restore(ctx context.Context, folders []string, target string) (r stockRestore, _ error) {
	r.whole = &usage{}
	for i, folder := range folders {
		digests, errList := s.digests(ctx, folder, target)
		bare, err := measureAll(s.command(ctx, "restore", "latest", "--repo", s.repository(0), "--tag", strconv.Itoa(i), "--target", target))
		if err := errors.Join(errList, err); err != nil {
			return r, err
		}
		r.bare += bare.wall
		r.whole.add(1, *bare)
		checks, err := measureStages(alone(exec.CommandContext(ctx, "sync", "-f", target)), digests)
		if err != nil {
			return r, err
		}
		r.whole.add(1, *checks)
	}
	return r, nil
}

func (s *stockChain) clear() error { return os.RemoveAll(filepath.Join(s.dir, "used")) }
