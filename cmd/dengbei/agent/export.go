package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/node/durable"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Export is any program that exports a data set. It runs without a shell in an empty folder, and what that folder holds afterwards is
// submitted.
type Export struct {
	// Command is the program and its arguments, in which {dir} stands for the folder. A password does not belong into it.
	Command []string `yaml:"command"`
	// Env is added to the program's environment.
	Env map[string]string `yaml:"env"`
	// Stdout is the name of the file in the folder that takes the program's standard output. Default: the output is dropped.
	Stdout string `yaml:"stdout"`
	// Collect names files that a database server writes elsewhere during the run. They are copied into the folder.
	Collect []string `yaml:"collect"`
	// Timeout is after how long the program is killed and the run has failed. Default 6h.
	Timeout time.Duration `yaml:"timeout"`
}

const defaultExportTimeout = 6 * time.Hour

func (e *Export) check(add func(string, ...any)) {
	if len(e.Command) == 0 || e.Command[0] == "" {
		add("command is missing: give the program and its arguments as a list, such as [gs_dump, shebao]", "export", "command")
	}
	if e.Timeout < 0 {
		add(fmt.Sprintf("timeout %s is negative", e.Timeout), "export", "timeout")
	}
	if e.Stdout != "" && (strings.ContainsAny(e.Stdout, `/\`) || !filepath.IsLocal(e.Stdout) || e.Stdout == ".") {
		add(fmt.Sprintf("stdout %q: want the name of a file, without a path", e.Stdout), "export", "stdout")
	}
	names := []string{e.Stdout}
	for i, path := range e.Collect {
		if path == "" || slices.Contains(names, filepath.Base(path)) {
			add(fmt.Sprintf("collect %q: want files with different names", path), "export", "collect", i)
		}
		names = append(names, filepath.Base(path))
	}
}

// paths returns the values that are relative to the configuration file. A program without a folder is looked up in PATH.
func (e *Export) paths() (all []*string) {
	if filepath.Base(e.Command[0]) != e.Command[0] {
		all = append(all, &e.Command[0])
	}
	for i := range e.Collect {
		all = append(all, &e.Collect[i])
	}
	return all
}

// run fills the empty folder dir.
func (e *Export) run(ctx context.Context, dir string) error {
	before := make([]fs.FileInfo, len(e.Collect))
	for i, path := range e.Collect {
		before[i], _ = os.Stat(path) // nil if there is none yet
	}
	if err := e.execute(ctx, dir); err != nil {
		return err
	}
	if err := e.checkStdout(ctx, dir); err != nil {
		return err
	}
	for i, path := range e.Collect {
		if err := collect(path, before[i], dir); err != nil {
			return fmt.Errorf("collect %s: %w", path, err)
		}
	}
	// An empty export must not become the newest version, which is the one that is always kept.
	var sizeBytes int64
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			sizeBytes += info.Size()
		}
		return err
	})
	if err == nil && sizeBytes == 0 {
		err = fmt.Errorf("%s has exported nothing: have it write into {dir}, or name its output under stdout or collect", e.Command[0])
	}
	return err
}

func (e *Export) execute(ctx context.Context, dir string) (err error) {
	c := &command{name: e.Command[0], dir: dir, group: true}
	for _, arg := range e.Command[1:] {
		c.args = append(c.args, strings.ReplaceAll(arg, "{dir}", dir))
	}
	for _, name := range slices.Sorted(maps.Keys(e.Env)) {
		c.env = append(c.env, name+"="+e.Env[name])
	}
	if e.Stdout != "" {
		f, failed := os.OpenFile(filepath.Join(dir, e.Stdout), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, f.Close()) }()
		c.out = f
	}
	limit := cmp.Or(e.Timeout, defaultExportTimeout)
	inTime, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err = c.run(inTime); err != nil && inTime.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("the export took longer than its timeout of %s: %w", limit, err)
	}
	return err
}

// checkStdout refuses a dump that has broken off, since a shell hides a failure within its pipe. The centre checks the other files.
func (e *Export) checkStdout(ctx context.Context, dir string) error {
	if e.Stdout == "" {
		return nil
	}
	path := filepath.Join(dir, e.Stdout)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 { // the export may be in other files
		return nil
	} else if err != nil {
		return err
	}

	tree := delivery.Tree{
		Files: []intake.File{{Path: e.Stdout, SizeBytes: info.Size()}},
		Open:  func(string) (io.ReadCloser, error) { return os.Open(path) },
	}
	found, err := delivery.Read(ctx, tree, delivery.Options{Form: delivery.FormStream})
	if err == nil && found.Failed() {
		err = fmt.Errorf("the output of %s: %s", e.Command[0], found.Faults[0].Text(delivery.LangEn))
	}
	return err
}

// collect copies a file into dir. One that is as it was before the run is an earlier export.
func collect(path string, before fs.FileInfo, dir string) error {
	from, err := durable.OpenWhenFree(os.OpenFile, path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer from.Close()
	now, err := from.Stat()
	if err != nil {
		return err
	}
	if before != nil && now.ModTime().Equal(before.ModTime()) && now.Size() == before.Size() {
		return errors.New("the export has not written it")
	}
	to, err := os.OpenFile(filepath.Join(dir, filepath.Base(path)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}
