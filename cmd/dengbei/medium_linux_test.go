package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/node/recipient"
	"dengbei/registry"
	"dengbei/registry/restored"
)

const nobody = 65534

// publicDir returns a temporary directory that every user may enter.
func publicDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "medium-")
	if err := errors.Join(err, os.Chmod(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// mountExFAT mounts a new exFAT image that belongs to root and that everybody may write to, so other users can set no mode and no time.
func mountExFAT(t *testing.T) string {
	t.Helper()
	return mountImage(t, []string{"mkfs.exfat"}, []string{"mount.exfat-fuse", "-o", "allow_other,umask=0"})
}

func mountImage(t *testing.T, mkfs, mount []string) string {
	t.Helper()
	for _, program := range []string{mkfs[0], mount[0], "losetup"} {
		if _, err := exec.LookPath(program); err != nil || os.Getuid() != 0 {
			t.Skipf("NOT CHECKED: mounting an image needs root and %s", program)
		}
	}
	dir := publicDir(t)
	image, top := filepath.Join(dir, "image"), filepath.Join(dir, "stick")
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, 64<<20), os.Mkdir(top, 0o755)); err != nil {
		t.Fatal(err)
	}
	chunktest.Run(t, exec.Command(mkfs[0], append(mkfs[1:], image)...))
	out, err := exec.Command("losetup", "--find", "--show", image).CombinedOutput()
	if err != nil {
		t.Skipf("NOT CHECKED: no loop device: %s", out)
	}
	loop := strings.TrimSpace(string(out))
	t.Cleanup(func() { chunktest.Run(t, exec.Command("losetup", "--detach", loop)) })
	if out, err := exec.Command(mount[0], append(mount[1:], loop, top)...).CombinedOutput(); err != nil {
		t.Skipf("NOT CHECKED: the image does not mount: %s", out)
	}
	t.Cleanup(func() { chunktest.Run(t, exec.Command("umount", top)) })
	return top
}

// clerkAccount runs the program as a user who is not root and has the unit's credential.
type clerkAccount struct {
	home, program string
	unit          []string // flags that name the node and the credential
}

func newClerkAccount(t *testing.T, o *office) *clerkAccount {
	t.Helper()
	home := publicDir(t)
	c := &clerkAccount{home, filepath.Join(home, "dengbei"), []string{"--node", o.address, "--credential", filepath.Join(home, "unit")}}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	chunktest.Run(t, exec.Command("install", "-m", "755", self, c.program))
	chunktest.Run(t, exec.Command("cp", "-a", o.credential, c.unit[3]))
	chunktest.Run(t, exec.Command("chown", "-R", fmt.Sprint(nobody), home))
	return c
}

// run returns both output streams.
func (c *clerkAccount) run(t *testing.T, want int, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), c.program, args...)
	cmd.Dir, cmd.Env = c.home, []string{"TMPDIR=" + c.home}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != want {
		t.Fatalf("dengbei %s: %v; want exit status %d\n%s", strings.Join(args, " "), err, want, out)
	}
	return string(out)
}

// awkwardFiles have names that exFAT refuses or folds, or that a manifest encodes. Each has another content.
func awkwardFiles() map[string]string {
	files := map[string]string{}
	for i, name := range []string{
		"Report.txt", "report.txt", "会议纪要10:30.txt", "为什么?.txt", "卷一/a.txt", "Scans/1.txt", "scans/1.txt", "scans/2.txt", "a|b/c*d/e.txt",
		"Folder/x.txt", "folder", "Ä.txt", "ä.txt", "line\nfeed\t.txt", "dot.", "完成率100%.txt", "%0A.txt", strings.Repeat("长", 83) + ":.txt",
		"a:b.txt", restored.SafeNames("a:b.txt")[0], // the safe name of another file
	} {
		files[name] = fmt.Sprintf("第%d份\n", i)
	}
	return files
}

// register submits files as one record, and returns its number and the file with its certificate.
func (o *office) register(t *testing.T, dir string, files map[string]string, before func(folder string)) (number, certificate string) {
	t.Helper()
	folder := t.TempDir()
	for name, text := range files {
		clitest.WriteFile(t, filepath.Join(folder, name), []byte(text))
	}
	if before != nil {
		before(folder)
	}
	var v struct{ Submissions []submitOutput }
	decode(t, o.run(t, 0, "submit", folder, "--wait", "published", "--node", o.address, "--credential", o.credential, "--json"), &v)
	number = v.Submissions[0].Submission.Numbers[0]
	certificate = filepath.Join(dir, number+".cert")
	o.run(t, 0, "certificate", "get", number, "-o", certificate, "--node", o.address, "--credential", o.credential)
	return number, certificate
}

// permit returns the ID of an approved access request.
func (o *office) permit(t *testing.T, selection ...string) string {
	t.Helper()
	var asked struct{ ID string }
	decode(t, o.run(t, 0, append([]string{"use", "request", "--purpose", "查阅", "--node", o.address, "--credential", o.credential, "--json"}, selection...)...), &asked)
	o.run(t, 0, "use", "approve", asked.ID, "--restores", "20", "--config", o.config)
	return asked.ID
}

// splitKeys makes three officers' keys and shares in dir, of which two open the escrow bundle.
func (o *office) splitKeys(t *testing.T, dir string, run func(t *testing.T, want int, args ...string) string) {
	t.Helper()
	split := []string{"escrow", "split", "--out", filepath.Join(dir, "shares"), "--config", o.config}
	for i := 1; i <= 3; i++ {
		out := strings.Fields(run(t, 0, "escrow", "officer-key", "-o", filepath.Join(dir, fmt.Sprint("key-", i))))
		split = append(split, "--officer", out[len(out)-1])
	}
	o.run(t, 0, split...)
}

func decode[T any](t *testing.T, text string, into *T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
}

// filesIn returns the files below dir/prefix by their registered names, as the mapping file in dir gives them.
func filesIn(t *testing.T, dir, prefix string) map[string]string {
	t.Helper()
	text, _ := os.ReadFile(filepath.Join(dir, restored.MappingFile)) // there is none if no name was changed
	list, err := restored.ParseMapping(bytes.NewReader(text), 1000)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	err = fs.WalkDir(os.DirFS(dir), prefix, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		if i := slices.IndexFunc(list, func(r restored.Rename) bool { return r.Path == path }); i >= 0 {
			path = list[i].Registered
		}
		files[strings.TrimPrefix(path, prefix+"/")] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func wantFiles(t *testing.T, dir, prefix string, want map[string]string) {
	t.Helper()
	if got := filesIn(t, dir, prefix); !maps.Equal(got, want) {
		t.Errorf("%s/%s has %q; want %q", dir, prefix, got, want)
	}
}

func TestRestoreToAStick(t *testing.T) {
	chunktest.Long(t)
	stick := mountExFAT(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	user, files, plain := newClerkAccount(t, o), awkwardFiles(), map[string]string{"b.txt": "other"}
	first, certificate := o.register(t, user.home, files, nil)
	second, _ := o.register(t, user.home, plain, nil)
	policy := filepath.Join(user.home, "policy.txt")
	o.run(t, 0, "policy", "get", "-o", policy, "--config", o.config)
	all := o.permit(t, "--all")
	restore := func(t *testing.T, want int, use string, args ...string) string {
		t.Helper()
		return user.run(t, want, slices.Concat([]string{"restore", "--use", use}, args, user.unit)...)
	}
	verify := func(t *testing.T, want int, dir string, more ...string) string {
		t.Helper()
		return user.run(t, want, append([]string{"certificate", "verify", certificate, "--policy", policy, "--files", dir}, more...)...)
	}
	at := func(names ...string) string { return filepath.Join(append([]string{stick}, names...)...) }

	t.Run("every layout has every file", func(t *testing.T) {
		if out := restore(t, 0, all, "--target", at("records"), "--policy", policy); !strings.Contains(out, "会议纪要10:30.txt lies as") || !strings.Contains(out, "read back") {
			t.Errorf("the output names no safe name, or no reading back:\n%s", out)
		}
		wantFiles(t, at("records", first), "data", files)
		wantFiles(t, at("records", second), "data", plain)
		verify(t, 0, at("records", first))

		restore(t, 0, all, first, "--target", at("alone"))
		wantFiles(t, at("alone"), "data", files)
		verify(t, 0, at("alone"))

		restore(t, 0, all, "--target", at("files"), "--layout", "files")
		wantFiles(t, at("files"), first, files)

		restore(t, 0, all, "--target", at("bag"), "--layout", "bag")
		wantFiles(t, at("bag"), "data/"+first, files)
		for _, manifest := range []string{"manifest-sha256.txt", "tagmanifest-sha256.txt"} {
			chunktest.Run(t, exec.Command("sh", "-c", `cd "$0" && sed 's/%25/%/g' "$1" | sha256sum -c --quiet`, at("bag"), manifest))
		}
		restore(t, 0, all, "-o", at("all.tar"))
	})
	t.Run("some files", func(t *testing.T) {
		some := map[string]string{"会议纪要10:30.txt": files["会议纪要10:30.txt"]}
		restore(t, 0, all, first, "--file", "会议纪要10:30.txt", "--target", at("some"), "--policy", policy)
		wantFiles(t, at("some"), "data", some)
		verify(t, 1, at("some"))
		if out := verify(t, 0, at("some"), "--partial"); !strings.Contains(out, fmt.Sprint(len(files)-1, " other files")) {
			t.Errorf("the files that are not there are not counted:\n%s", out)
		}
		restore(t, 0, o.permit(t, first, second, "--file", "会议纪要10:30.txt"), "--target", at("asked"), "--policy", policy)
		wantFiles(t, at("asked", first), "data", some)
	})
	t.Run("the top of the stick is refused before anything is written", func(t *testing.T) {
		if out := restore(t, 1, all, "--target", mountExFAT(t)); !strings.Contains(out, "name a new directory in it") {
			t.Error(out)
		}
	})
	t.Run("NTFS as Windows writes it", func(t *testing.T) {
		target := filepath.Join(mountImage(t, []string{"mkntfs", "-FfQ"}, []string{"ntfs-3g", "-o", "windows_names,umask=0"}), "records")
		restore(t, 0, all, first, "--target", target, "--policy", policy)
		wantFiles(t, target, "data", files)
	})
	t.Run("evidence and an export", func(t *testing.T) {
		user.run(t, 0, append([]string{"record", "evidence", first, "--use", all, "--policy", policy, "--target", at("evidence")}, user.unit...)...)
		verify(t, 0, at("evidence", "record"))
		o.run(t, 0, "network", "snapshot", "export", at("export"), "--config", o.config)
		user.run(t, 0, "network", "snapshot", "check", at("export"))
	})
	t.Run("keys, shares and a carrier", func(t *testing.T) {
		o.splitKeys(t, stick, user.run)
		user.run(t, 3, "escrow", "officer-key", "-o", at("key-1")) // never replaced
		o.run(t, 0, "carrier", "write", at("K1"), "--set", "a", "--config", o.config)
		user.run(t, 0, "carrier", "join", at("K1"), "--to", at("joined"), "--share", at("shares", "share-1.age"), "--identity", at("key-1"),
			"--share", at("shares", "share-3.age"), "--identity", at("key-3"))
		repo := at("joined", "330102-standard-1")
		user.run(t, 0, "carrier", "restore", certificate, "--repo", repo, "--password-file", repo+".password", "--policy", policy, "--target", at("carried"))
		wantFiles(t, at("carried"), "data", files)

		exposed := filepath.Join(user.home, "key")
		chunktest.Run(t, exec.Command("install", "-m", "644", at("key-1"), exposed))
		if out := user.run(t, 3, "escrow", "present", at("shares", "share-1.age"), "--identity", exposed); !strings.Contains(out, "chmod 0600") {
			t.Errorf("a key that others may read, on a file system with permissions: %s", out)
		}
	})
}

// Wherever a run is killed, the next one gives each file the name that it would have had, and leaves no second copy.
func TestRestoreToAStickResumes(t *testing.T) {
	stick, files := mountExFAT(t), awkwardFiles()
	number, names := registry.Number{Authority: "330102", Year: 2026, Serial: 1}.String(), slices.Sorted(maps.Keys(files))
	for kept := range len(names) {
		target := filepath.Join(stick, fmt.Sprint(kept))
		fill := func() *recipient.Folder {
			f, err := recipient.OpenFolder(target, "x", recipient.Records, number)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { f.Close() })
			err = f.Began("1")
			for _, name := range names[f.Files:] {
				text := []byte(files[name])
				err = errors.Join(err, f.Next(recipient.Item{Number: number, Path: "data/" + name, SizeBytes: int64(len(text)), SHA256: digest.Of(text), SM3: digest.OfSM3(text)}))
				_, written := io.Copy(f, bytes.NewReader(text))
				err = errors.Join(err, written)
			}
			if err := errors.Join(err, f.Finish(time.Now()), f.ReadBack(t.Context(), func(int) {})); err != nil {
				t.Fatal(err)
			}
			return f
		}
		before := fill()
		journal := filepath.Join(before.Partial(), ".restore")
		text, err := os.ReadFile(journal)
		lines := bytes.SplitAfter(text, []byte("\n"))
		if err := errors.Join(err, before.Close(), os.WriteFile(journal, bytes.Join(lines[:1+kept], nil), 0o600)); err != nil { // as a power cut leaves it
			t.Fatal(err)
		}
		after := fill()
		if err := after.Settle(); err != nil || len(after.Renamed) == 0 || !slices.Equal(after.Renamed, before.Renamed) {
			t.Errorf("after %d files: renamed %q, %v; want %q", kept, after.Renamed, err, before.Renamed)
		}
		wantFiles(t, target, "data", files)
	}
}

// Shipment lists and receipts are written like this too.
func TestOneWriterMakesANewFileOnAStick(t *testing.T) {
	target := filepath.Join(mountExFAT(t), "lists")
	var winner, winners atomic.Int32
	err := cli.NewDirectory(target, func(dir string) error {
		var all sync.WaitGroup
		for i := range int32(8) {
			all.Go(func() {
				if err := cli.WriteFileDurable(filepath.Join(dir, "list"), fmt.Append(nil, i), 0o600, false); err == nil {
					winner.Store(i)
					winners.Add(1)
				} else if !errors.Is(err, fs.ErrExist) {
					t.Error(err)
				}
			})
		}
		all.Wait()
		return nil
	})
	if err != nil || winners.Load() != 1 {
		t.Fatalf("%d writers succeeded, %v; want one", winners.Load(), err)
	}
	wantFiles(t, target, ".", map[string]string{"list": fmt.Sprint(winner.Load())})
}

// A scanner with a wrong clock dates files beyond what nanoseconds since 1970 can hold.
func TestRestoreKeepsADistantTime(t *testing.T) {
	chunktest.Long(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	year := func(path string) int {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		return info.ModTime().Year()
	}
	number, _ := o.register(t, o.dir, map[string]string{"a.txt": "a"}, func(folder string) {
		chunktest.Run(t, exec.Command("touch", "-d", "2300-06-01", filepath.Join(folder, "a.txt")))
		if year(filepath.Join(folder, "a.txt")) != 2300 {
			t.Skip("NOT CHECKED: this file system has no year 2300")
		}
	})
	o.run(t, 0, "restore", number, "--target", filepath.Join(o.dir, "back"), "--config", o.config)
	if got := year(filepath.Join(o.dir, "back", "data", "a.txt")); got != 2300 {
		t.Errorf("restored with the year %d; want 2300", got)
	}
}
