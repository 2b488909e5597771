package repo

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/goleak"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/cmd/dengbei/term"
)

func TestMain(m *testing.M) {
	runIfChild()
	ramdisk.Use()
	goleak.VerifyTestMain(m)
}

func newOpener(t *testing.T) *opener {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "r")
	files, err := chunkstore.Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := repository.Init(t.Context(), files, "secret", repository.Options{Scrypt: repository.Scrypt{N: 2, R: 1, P: 1}}); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"RESTIC_REPOSITORY": dir, "RESTIC_PASSWORD": "secret", "RESTIC_CACHE_DIR": t.TempDir()}
	return &opener{console: &term.Console{Out: io.Discard, Err: io.Discard, Env: func(k string) string { return env[k] }}}
}

// Stock restic hangs up on the holder of a lock to see whether it lives; a command must survive that.
func TestAnOpenRepositorySurvivesHangup(t *testing.T) {
	o := newOpener(t)
	repo, err := o.open(t.Context(), appending, repository.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	select {
	case <-repo.hangs:
	case <-time.After(10 * time.Second):
		t.Error("the signal did not come")
	}
	if err := repo.Lock().Err(); err != nil {
		t.Error(err)
	}
	if err := repo.close(); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(filepath.Join(repo.local.Dir(), "locks", "*")); len(left) != 0 {
		t.Errorf("locks stay: %v", left)
	}
}

func TestSplitWords(t *testing.T) {
	for _, tt := range []struct {
		give string
		want []string
		ok   bool
	}{
		{"", nil, true},
		{"  cat  file ", []string{"cat", "file"}, true},
		{`sh -c "echo 'a b'"`, []string{"sh", "-c", "echo 'a b'"}, true},
		{`a 'b\c"d' e\ f`, []string{"a", `b\c"d`, "e f"}, true},
		{`a "" ''`, []string{"a", "", ""}, true},
		{`a"b"c`, []string{"abc"}, true},
		{`a "b`, nil, false},
		{`a 'b`, nil, false},
		{`a \`, nil, false},
	} {
		got, err := splitWords(tt.give)
		if (err == nil) != tt.ok || !slices.Equal(got, tt.want) {
			t.Errorf("splitWords(%q) = %q, %v; want %q", tt.give, got, err, tt.want)
		}
	}
}

// Stock restic's places elsewhere must not become directories here: the backup would be where nobody means it to be.
func TestDirectoriesOnly(t *testing.T) {
	for _, tt := range []struct {
		repo, want string
	}{
		{"/srv/backup", "/srv/backup"}, {"backup", "backup"}, {"local:/srv/backup", "/srv/backup"}, {"/srv/a:b", "/srv/a:b"}, {"./a:b", "./a:b"}, {"../a:b", "../a:b"},
		{"rest:https://host:8000/unit/", ""}, {"sftp:user@host:/srv/backup", ""}, {"s3:https://host/bucket", ""}, {"rclone:remote:path", ""}, {"host:/srv", ""},
	} {
		o := &opener{console: &term.Console{Env: func(string) string { return "" }}, repo: tt.repo}
		got, err := o.directory()
		var usage *term.UsageError
		if got != tt.want || errors.As(err, &usage) != (tt.want == "") {
			t.Errorf("directory of --repo %s = %q, %v; want %q", tt.repo, got, err, tt.want)
		}
	}
}

// What is no file is written to and not replaced: --target /dev/null must leave /dev/null what it is.
func TestDumpIntoWhatIsNoFile(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := writeWhole(pipe, func(w io.Writer) error {
		_, err := io.WriteString(w, "content")
		return err
	}); err != nil {
		t.Error(err)
	}
	if st, err := os.Lstat(pipe); err != nil || st.Mode()&os.ModeNamedPipe == 0 {
		t.Errorf("the pipe is now %v, %v", st.Mode(), err)
	}
	if b, err := io.ReadAll(r); string(b) != "content" {
		t.Errorf("read %q, %v from the pipe", b, err)
	}
}

func TestPatternsThatAreEmpty(t *testing.T) {
	for _, o := range []*restoring{{include: []string{""}}, {includeFold: []string{""}}} {
		o.commands = new(commands)
		var usage *term.UsageError
		if err := o.patterns(); !errors.As(err, &usage) {
			t.Errorf("an empty --include = %v; want wrong usage: without any pattern everything would be restored", err)
		}
	}
}

func TestDeleteInTheRootNeedsAPattern(t *testing.T) {
	for _, target := range []string{"/", "//", "/tmp/.."} {
		o := &restoring{commands: &commands{opener: *newOpener(t)}, target: target, overwrite: "always", options: restore.Options{Delete: true, DryRun: true}}
		cmd := new(cobra.Command)
		cmd.SetContext(t.Context())
		o.sel.flags(cmd)
		var usage *term.UsageError
		if err := o.run(cmd, []string{"latest"}); !errors.As(err, &usage) {
			t.Errorf("--delete --target %s = %v; want wrong usage", target, err)
		}
	}
}

// One pattern that matches nothing today does not keep the rest from being backed up; it is reported as a file that is missing.
func TestPatternsWithoutFiles(t *testing.T) {
	dir := t.TempDir()
	list := filepath.Join(dir, "list")
	if err := os.WriteFile(list, []byte(dir+"/li*\n"+dir+"/none*\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	roots, _, err := (&targets{from: []string{list}}).roots(t.Context(), &term.Console{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	there, missing := archive.Readable(roots)
	if len(there) != 1 || len(missing) != 1 || missing[0].Source != dir+"/none*" {
		t.Errorf("there are %v, and missing %v; want the list, and the other pattern missing", there, missing)
	}
}

// Whoever may make files on a machine that is backed up must not write to the terminal of who backs it up.
func TestErrorsAreHarmlessOnATerminal(t *testing.T) {
	var out bytes.Buffer
	r := &commands{Console: &term.Console{Err: &out}}
	err := &fs.PathError{Op: "open", Path: "/home/\x1b[2Jx", Err: fs.ErrPermission}
	r.newWatch().problem("/home/\x1b[2Jx", err)
	if err := (&damages{console: r.Console}).note("/home", err); err != nil {
		t.Error(err)
	}
	failed := r.run(func(*cobra.Command, []string) error { return err })(nil, nil)
	if !errors.Is(failed, fs.ErrPermission) {
		t.Errorf("the command gives %v; want fs.ErrPermission", failed)
	}
	out.WriteString(failed.Error())
	if s := out.String(); strings.ContainsRune(s, 0x1b) || strings.Count(s, "permission denied") != 3 {
		t.Errorf("printed %q", s)
	}
}
