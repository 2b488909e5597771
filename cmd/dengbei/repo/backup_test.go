package repo

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/repository"
)

func TestEmptyInputLeavesNoSnapshot(t *testing.T) {
	o := newOffice(t)
	o.run(1, "backup --stdin", "no data read")
	o.run(1, "backup --stdin-from-command -- true", "no data read")
	o.wantSnapshots(0)
}

func TestSourceThatIsSuddenlyEmpty(t *testing.T) {
	o := newOffice(t)
	o.write("src/disk/a", "a", "other/b", "b")
	o.must(os.Mkdir(o.path("unused"), 0o755))
	o.run(0, "backup src other unused")
	o.must(os.Remove(o.path("src/disk/a")))
	for range 2 {
		o.run(3, "backup -q src", "src holds no file")
	}
	o.wantSnapshots(1)

	// The other sources are stored, in a group of their own for the retention rules.
	for range 2 {
		o.run(3, "backup -q src other unused", "src holds no file")
	}
	o.run(0, "forget --keep-last 1", "")
	o.wantSnapshots(2)
	o.run(0, "find a", "disk")

	o.run(0, "backup -q --allow-empty src other unused", "src holds no file")
	if out := o.run(0, "backup -q src other unused", "src holds no file"); strings.Contains(out, "unused") {
		t.Errorf("a directory that was always empty is named:\n%s", out)
	}
	o.wantSnapshots(4)
}

func TestDiskBelowASourceIsNotMounted(t *testing.T) {
	o := newOffice(t)
	o.write("src/a", "a", "src/spool/b", "b")
	o.mountTmpfs("src/disk", 1<<20)
	o.write("src/disk/scan", "page")
	o.run(0, "backup src")
	o.must(os.Remove(o.path("src/spool/b")))
	o.run(0, "backup src") // an emptied directory is no disk

	o.must(syscall.Unmount(o.path("src/disk"), 0))
	defer func() { o.must(syscall.Mount("tmpfs", o.path("src/disk"), "tmpfs", 0, "")) }() // for the office to unmount
	o.write("src/later", "c")
	for range 2 {
		o.run(3, "backup -q src", "disk holds no file")
	}
	o.run(0, "forget --keep-last 1", "")
	o.wantSnapshots(2)
	o.run(0, "find scan", "disk")
	o.run(0, "find later", "src")

	o.run(0, "backup -q --allow-empty src")
	o.run(0, "backup -q src")
}

func TestFilesSavedOnWindows(t *testing.T) {
	const password = "档案 口令"
	o := newOffice(t)
	o.initRepo("chinese", password)
	o.env = nil
	o.write("src/收文", "a", "src/发文", "b", "src/草稿", "c")
	for name, e := range map[string]encoding.Encoding{
		"UTF-8": unicode.UTF8, "UTF-8 with a mark": unicode.UTF8BOM, "GBK": simplifiedchinese.GBK,
		"UTF-16LE": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "UTF-16BE": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		t.Log(name)
		for file, text := range map[string]string{"pw": password + "\r\n", "list": "src/收文\r\n\r\nsrc/发文\r\n", "out": "草稿\r\n"} {
			b, err := e.NewEncoder().String(text)
			o.must(err)
			o.write(file, b)
		}
		for _, what := range []string{"--files-from list", "--files-from-verbatim list", "src --exclude-file out"} {
			o.run(0, "backup -p pw "+what, "processed 2 files")
		}
	}
	o.write("pw", password, "list", "s\x00r\x00c\x00\n\x00", "src/odd\r", "d", "verbatim", "src/odd\r\n")
	o.run(1, "backup -p pw --files-from-verbatim list", "UTF-16")
	o.run(12, "snapshots -p list", "UTF-16")
	o.run(0, "backup -p pw --files-from-verbatim verbatim", "processed 1 files")

	// An earlier release took the bytes of such a file for the password.
	const undecoded = "\xff\xfep\x00w\x00\r\x00\n\x00"
	o.initRepo("earlier", undecoded)
	o.write("pw", undecoded)
	o.run(0, "snapshots -p pw")
}

func TestOptionsOfResticScripts(t *testing.T) {
	o := newOffice(t)
	o.write("src/a", "a", "more/b", "b")
	o.run(0, "backup src --cleanup-cache --no-extra-verify -o local.connections=2 --pack-size 128 --skip-if-unchanged", "saved")
	o.run(0, "backup src --skip-if-unchanged", "no snapshot saved")
	o.wantSnapshots(1)
	o.run(0, "backup src more --dry-run", "2 new,")
	o.run(0, "backup src more --dry-run --group-by host", "1 new,     0 changed,     1 unmodified")
	o.run(0, "backup src --dry-run --group-by host,tags --tag other", "1 new,     0 changed,     0 unmodified")
	o.run(2, "backup src --group-by colour")
	o.write("src/a", "changed")
	o.run(0, "backup src --skip-if-unchanged --limit-upload 10000")
	o.wantSnapshots(2)
	o.run(0, "check --with-cache --read-data --limit-download 10000")
	o.run(0, "prune --repack-smaller-than 1m")
	o.run(2, "init -r new --repository-version 1")

	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	o.must(err)
	defer null.Close()
	dump := o.command("dump", "latest", "/")
	dump.Stdout = null
	if err := dump.Run(); err != nil {
		t.Errorf("dump >/dev/null: %v", err)
	}
}

func TestRatesAreKept(t *testing.T) {
	local := chunktest.NewFiles(t, chunkstore.LocalDisk{})
	synctest.Test(t, func(t *testing.T) {
		files := (&opener{uploadKiB: 100, downloadKiB: 10}).limited(local)
		begun, content := time.Now(), make([]byte, 1000<<10)
		s, err := files.Stage(chunkstore.Index)
		chunktest.Must(t, err)
		_, err = s.Write(content)
		chunktest.Must(t, err)
		e, err := s.Commit()
		chunktest.Must(t, err)
		written := time.Now()
		r, err := repository.OpenRanges(t.Context(), files, e.Name)
		chunktest.Must(t, err)
		defer r.Close()
		chunktest.Must(t, r.ReadRange(t.Context(), 0, content))
		if up, down := written.Sub(begun).Round(time.Second), time.Since(written).Round(time.Second); up != 10*time.Second || down != 100*time.Second {
			t.Errorf("1000 KiB take %s up and %s down; want 10s and 100s", up, down)
		}
	})
}

func TestPartialSnapshotNeverPassesForWhole(t *testing.T) {
	o := newOffice(t)
	o.write("src/a", "old", "src/z", "z")
	o.run(0, "backup src")
	o.write("src/a", "new")
	files, err := chunkstore.Open(o.repo)
	o.must(err)
	repo, err := repository.Open(t.Context(), files, chunktest.Password, repository.Options{})
	o.must(err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cut, _ := archive.Backup(ctx, repo, archive.Options{
		Roots: []archive.Root{{Path: "/src/a", Source: o.path("src/a")}, {Path: "/src/m", Content: cancelling{ctx}}},
		Paths: []string{o.path("src")}, Host: "office", Checkpoint: time.Millisecond,
		Progress: func(p archive.Progress) {
			if p.Files == 1 {
				cancel()
			}
		},
	})
	if cut == nil || cut.SnapshotID.IsZero() {
		t.Fatalf("the backup that was cut off left %+v; want a partial snapshot", cut)
	}
	id := cut.SnapshotID.Hex()
	o.run(1, "restore "+id+":/src --target src --delete", "partial")
	o.wantFile("src/z", "z")
	o.run(3, "restore "+id+" --target part", "partial")
	o.wantFile("part/src/a", "new")
	o.run(3, "dump "+id+" / --target part.tar", "partial")
	o.run(0, "tag --set kept "+id, "keeps the tag")
	if out := o.run(0, "snapshots --tag partial,kept --host office", "office"); strings.Contains(out, "1970-") {
		t.Errorf("the partial snapshot is not shown with its time:\n%s", out)
	}
	o.run(0, "restore latest --target ours")
	o.wantFile("ours/src/z", "z")

	chunktest.Run(t, chunktest.Stock(t, o.repo, "restore", "latest", "--target", o.path("stock")))
	o.wantFile("stock/src/z", "z")
	for _, group := range []string{"host,paths", ""} {
		chunktest.Run(t, chunktest.Stock(t, o.repo, "forget", "--keep-last", "1", "--group-by", group))
		o.run(0, "find z", "/src/z")
	}
}

// cancelling is input that ends only with its context.
type cancelling struct{ ctx context.Context }

func (c cancelling) Read([]byte) (int, error) {
	<-c.ctx.Done()
	return 0, c.ctx.Err()
}

func TestFormat1IsRead(t *testing.T) {
	chunktest.Long(t)
	o := newOffice(t)
	o.write("src/a", "a")
	current := o.repo
	o.repo = o.path("old")
	chunktest.Run(t, chunktest.Stock(t, o.repo, "init", "--repository-version", "1"))
	backup := chunktest.Stock(t, o.repo, "backup", "src")
	backup.Dir = o.dir
	chunktest.Run(t, backup)
	o.run(0, "restore latest --target out")
	o.wantFile("out/src/a", "a")
	o.write("src/b", "b")
	o.run(1, "backup src", "restic migrate upgrade_repo_v2")
	o.run(1, "forget latest", "restic migrate upgrade_repo_v2")
	o.wantSnapshots(1)
	chunktest.Run(t, chunktest.Stock(t, o.repo, "check", "--read-data"))
	o.write("pw", chunktest.Password)
	o.run(0, "copy -r "+current+" --from-repo old --from-password-file pw", "1 snapshots copied")
}

// strace stands in for file systems that refuse a call.
func TestShares(t *testing.T) {
	if err := exec.Command("strace", "-o", os.DevNull, "true").Run(); err != nil {
		t.Skip("strace does not run here: shares without flock or directory sync are NOT checked:", err)
	}
	o := newOffice(t)
	o.write("src/a", "a")
	self := o.program[0]
	refuse := func(calls, errno string, more ...string) {
		o.program = append(append([]string{"strace", "-f", "-qq", "-o", os.DevNull, "-e", "trace=" + calls, "-e", "inject=" + calls + ":error=" + errno}, more...), self)
	}
	refuse("flock", "ENOLCK")
	o.write("repo/tmp/put-old", "left", "repo/tmp/put-new", "in use")
	o.must(os.Chtimes(o.path("repo/tmp/put-old"), time.Time{}, time.Now().AddDate(0, -1, 0)))
	o.run(0, "backup src")
	if left, _ := filepath.Glob(o.path("repo/tmp/*")); len(left) != 1 || filepath.Base(left[0]) != "put-new" {
		t.Errorf("tmp holds %q; want put-new only", left)
	}
	dirs := []string{"-P", o.path("repo/snapshots"), "-P", o.path("repo/locks")}
	refuse("fsync", "EINVAL", dirs...)
	if out := o.run(0, "backup src"); strings.Count(out, "cannot sync directories") != 1 {
		t.Errorf("backup does not say once that directories are not synced:\n%s", out)
	}
	o.run(0, "forget --keep-last 1 --prune")
	refuse("fsync", "EIO", dirs...)
	o.run(1, "backup src", "input/output error")
}

func TestForgetAndPruneOnAFullDisk(t *testing.T) {
	noise := func(seed string) string { return string(chunktest.Noise(seed, 600_000)) }
	fill := func(o *office) {
		if err := os.WriteFile(o.path("m/other"), make([]byte, 16<<20), 0o600); err == nil {
			o.Fatal("the disk is not full")
		}
	}
	start := func(t *testing.T, kept string) *office {
		o := newOffice(t)
		o.mountTmpfs("m", 16<<20)
		o.initRepo("m/repo", chunktest.Password)
		o.write("src/a", noise("a"), "src/kept", kept)
		o.run(0, "backup src")
		return o
	}
	t.Run("the index names needed packs too", func(t *testing.T) {
		o := start(t, string(chunktest.Noise("kept", 5<<20)))
		o.write("src/a", "small")
		o.run(0, "backup src")
		fill(o)
		o.run(0, "forget --keep-last 1 --prune --unsafe-no-grace", "removed")
		o.run(0, "check --read-data", "no errors")
		o.wantSnapshots(1)
	})
	t.Run("prune alone", func(t *testing.T) {
		o := start(t, "")
		o.write("src/a", "small")
		o.run(0, "backup src")
		o.run(0, "forget --keep-last 1")
		fill(o)
		o.run(1, "prune", "--unsafe-no-grace")
		o.run(0, "prune --unsafe-no-grace --repack", "removed")
		o.run(0, "check --read-data", "no errors")
		o.write("src/a", noise("a")[:300_000])
		o.run(0, "backup src")
	})
	t.Run("marked packs that are due", func(t *testing.T) {
		o := start(t, "")
		o.run(0, "forget latest --prune", "marked")
		fill(o)
		o.run(0, "prune --grace 1ns", "removed")
		o.run(0, "check", "no errors")
	})
}
