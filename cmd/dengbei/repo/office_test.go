package repo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/repository"
	"dengbei/cmd/dengbei/term"
)

// envChild makes the test binary run its arguments as a command of this group.
const envChild = "DENGBEI_TEST_REPO_CHILD"

func runIfChild() {
	if os.Getenv(envChild) == "" {
		return
	}
	cmd := Command(&term.Console{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: os.Getenv})
	cmd.SilenceUsage = true
	var coded *term.CodeError
	switch err := cmd.ExecuteContext(context.Background()); {
	case errors.As(err, &coded):
		os.Exit(coded.Code)
	case err != nil:
		os.Exit(2)
	}
	os.Exit(0)
}

const nobody = 65534

// office is a directory with a repository, in which commands run as processes.
type office struct {
	*testing.T
	dir, repo string
	program   []string
	env       []string
	user      *syscall.Credential // nil is the test's own
}

func newOffice(t *testing.T) *office {
	t.Helper()
	self, err := os.Executable()
	chunktest.Must(t, err)
	o := &office{T: t, dir: t.TempDir(), program: []string{self}, env: []string{"RESTIC_PASSWORD=" + chunktest.Password}}
	o.initRepo("repo", chunktest.Password)
	return o
}

func (o *office) initRepo(name, password string) {
	o.Helper()
	o.repo = o.path(name)
	files, err := chunkstore.Create(o.repo)
	o.must(err)
	_, err = repository.Init(o.Context(), files, password, repository.Options{Scrypt: chunktest.Cheap()})
	o.must(err)
}

func (o *office) must(err error) {
	o.Helper()
	chunktest.Must(o, err)
}

func (o *office) path(name string) string { return filepath.Join(o.dir, name) }

// write makes files from pairs of name and content.
func (o *office) write(pairs ...string) {
	o.Helper()
	for i := 0; i < len(pairs); i += 2 {
		chunktest.WriteFiles(o, o.dir, map[string][]byte{pairs[i]: []byte(pairs[i+1])})
	}
}

func (o *office) wantFile(name, content string) {
	o.Helper()
	if b, err := os.ReadFile(o.path(name)); err != nil || string(b) != content {
		o.Errorf("%s holds %.40q, %v; want %.40q", name, b, err, content)
	}
}

func (o *office) command(args ...string) *exec.Cmd {
	cmd := exec.Command(o.program[0], append(o.program[1:], args...)...)
	cmd.Dir, cmd.SysProcAttr = o.dir, &syscall.SysProcAttr{Credential: o.user}
	cmd.Env = append([]string{envChild + "=1", "PATH=" + os.Getenv("PATH"), "RESTIC_REPOSITORY=" + o.repo, "RESTIC_HOST=office"}, o.env...)
	return cmd
}

// run requires an exit status, and that the output holds each of says.
func (o *office) run(status int, line string, says ...string) string {
	o.Helper()
	cmd := o.command(strings.Fields(line)...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != status {
		o.Fatalf("repo %s: %v; want exit status %d\n%s", line, err, status, out)
	}
	for _, text := range says {
		if !strings.Contains(string(out), text) {
			o.Errorf("repo %s does not say %q:\n%s", line, text, out)
		}
	}
	return string(out)
}

func (o *office) wantSnapshots(n int) {
	o.Helper()
	if all, err := os.ReadDir(filepath.Join(o.repo, "snapshots")); err != nil || len(all) != n {
		o.Errorf("%d snapshots, %v; want %d", len(all), err, n)
	}
}

// dropRoot gives the office to a user who is not root, and runs further commands as that user.
func (o *office) dropRoot() {
	o.Helper()
	o.Cleanup(func() { _ = exec.Command("chmod", "-R", "u+rwx", o.dir).Run() })
	if os.Getuid() != 0 {
		return
	}
	self, err := os.ReadFile(o.program[0]) // its directory is root's alone
	o.must(err)
	o.program, o.user = []string{o.path("program")}, &syscall.Credential{Uid: nobody, Gid: nobody}
	o.must(os.WriteFile(o.program[0], self, 0o755))
	o.must(os.Chmod(filepath.Dir(o.dir), 0o755))
	o.must(filepath.WalkDir(o.dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, nobody, nobody))
	}))
}

func (o *office) mountTmpfs(name string, bytes int) {
	o.Helper()
	o.must(os.Mkdir(o.path(name), 0o700))
	if err := syscall.Mount("tmpfs", o.path(name), "tmpfs", 0, fmt.Sprint("size=", bytes)); err != nil {
		o.Skip("cannot mount a small file system, a full disk is NOT checked:", err)
	}
	o.Cleanup(func() { o.must(syscall.Unmount(o.path(name), 0)) })
}

// mountExFAT mounts a new exFAT image that belongs to root and that everybody may write to.
func (o *office) mountExFAT(name string) {
	o.Helper()
	if _, err := exec.LookPath("mount.exfat-fuse"); err != nil || os.Getuid() != 0 {
		o.Skip("needs root, exfat-fuse and exfatprogs: restoring to exFAT is NOT checked")
	}
	image := o.path("exfat.img")
	o.must(errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, 16<<20), os.Mkdir(o.path(name), 0o755)))
	chunktest.Run(o, exec.Command("mkfs.exfat", image))
	out, err := exec.Command("losetup", "--find", "--show", image).CombinedOutput()
	if err != nil {
		o.Skipf("no loop device, restoring to exFAT is NOT checked: %s", out)
	}
	loop := strings.TrimSpace(string(out))
	o.Cleanup(func() { chunktest.Run(o, exec.Command("losetup", "--detach", loop)) })
	if out, err := exec.Command("mount.exfat-fuse", "-o", "allow_other,umask=0", loop, o.path(name)).CombinedOutput(); err != nil {
		o.Skipf("cannot mount, restoring to exFAT is NOT checked: %s", out)
	}
	o.Cleanup(func() { chunktest.Run(o, exec.Command("umount", o.path(name))) })
}
