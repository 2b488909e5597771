package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/chunkstore/repository"
	"dengbei/node/durable"
)

func inode(t *testing.T, p string) uint64 {
	t.Helper()
	var st unix.Stat_t
	must(t, unix.Lstat(p, &st))
	return st.Ino
}

func TestOnlyWhatDiffersIsWritten(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{PackBytes: 4 << 20, Chunks: repository.DatabaseChunks()})
	src := t.TempDir()
	big := noise("big", 8<<20)
	write(t, src, map[string][]byte{"dir/big": big, "dir/small": noise("small", 1000), "dir/long": big[:4<<20], "dir/short": big[:4<<20]})
	r := backup(t, repo, src)
	target := t.TempDir()
	_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
	must(t, err)
	sameTree(t, target, src)

	again, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
	must(t, err)
	if again.Bytes != 0 || again.SkippedBytes != r.Bytes || again.Entries != 0 {
		t.Errorf("restore over the same = %+v; want nothing written", again.Progress)
	}

	changed := bytes.Clone(big)
	copy(changed[3<<20:], "changed")
	must(t, os.WriteFile(filepath.Join(target, "dir/big"), changed, 0o600))
	must(t, os.WriteFile(filepath.Join(target, "dir/long"), append(bytes.Clone(big[:4<<20]), "tail"...), 0o600))
	must(t, os.Truncate(filepath.Join(target, "dir/short"), 3<<20))
	must(t, os.WriteFile(filepath.Join(target, "dir/small"), noise("other", 1000), 0o600))
	before := map[string]uint64{}
	for _, name := range []string{"big", "long", "short", "small"} {
		before[name] = inode(t, filepath.Join(target, "dir", name))
	}
	got, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Verify: true})
	must(t, err)
	sameTree(t, target, src)
	if got.Bytes > 3<<20 || got.Verified != r.Bytes {
		t.Errorf("%d bytes written, %d verified; want at most the chunks that differ, and all", got.Bytes, got.Verified)
	}
	for _, name := range []string{"big", "long", "short"} {
		if inode(t, filepath.Join(target, "dir", name)) != before[name] {
			t.Errorf("%s is a new file; want it rewritten where it lies", name)
		}
	}
	if inode(t, filepath.Join(target, "dir/small")) == before["small"] {
		t.Error("small was rewritten where it lies; want it replaced when whole")
	}
}

func TestOverwrite(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	stamp := time.Date(2020, 1, 2, 3, 4, 5, 6, time.UTC)
	write(t, src, map[string][]byte{"f": []byte("right")})
	must(t, os.Chtimes(filepath.Join(src, "f"), stamp, stamp))
	r := backup(t, repo, src)
	for _, tt := range []struct {
		name    string
		mode    Overwrite
		content string
		at      time.Time
		want    string
	}{
		{"always compares the content", OverwriteAlways, "wrong", stamp, "right"},
		{"if-changed trusts size and time", OverwriteIfChanged, "wrong", stamp, "wrong"},
		{"if-changed sees another time", OverwriteIfChanged, "wrong", stamp.Add(time.Second), "right"},
		{"if-changed sees another size", OverwriteIfChanged, "wrong size", stamp, "right"},
		{"if-newer keeps what is as new", OverwriteIfNewer, "wrong", stamp, "wrong"},
		{"if-newer replaces what is older", OverwriteIfNewer, "wrong", stamp.Add(-time.Second), "right"},
		{"never", OverwriteNever, "wrong", stamp.Add(-time.Hour), "wrong"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			target := t.TempDir()
			p := filepath.Join(target, "f")
			must(t, os.WriteFile(p, []byte(tt.content), 0o600))
			must(t, os.Chtimes(p, tt.at, tt.at))
			dry, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Overwrite: tt.mode, DryRun: true})
			must(t, err)
			if b, _ := os.ReadFile(p); string(b) != tt.content {
				t.Errorf("the dry run wrote %q", b)
			}
			got, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Overwrite: tt.mode})
			must(t, err)
			if b, _ := os.ReadFile(p); string(b) != tt.want {
				t.Errorf("f is %q; want %q", b, tt.want)
			}
			if dry.Bytes != got.Bytes || dry.Entries != got.Entries || dry.SkippedBytes != got.SkippedBytes {
				t.Errorf("dry run said %+v, restore did %+v", dry.Progress, got.Progress)
			}
		})
	}
	if _, err := Restore(t.Context(), repo, r.SnapshotID, t.TempDir(), Options{Overwrite: "sometimes"}); err == nil {
		t.Error("an unknown way to overwrite is taken")
	}
}

func TestAFileOfSeveralNamesIsReplaced(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"f": noise("right", 2<<20)})
	r := backup(t, repo, src)
	for name, content := range map[string][]byte{"other content": append(noise("right", 2<<20)[:1<<20], noise("wrong", 1<<20)...), "same content": noise("right", 2<<20)} {
		t.Run(name, func(t *testing.T) {
			outer := t.TempDir()
			target, victim := filepath.Join(outer, "target"), filepath.Join(outer, "victim")
			must(t, os.Mkdir(target, 0o700))
			must(t, os.WriteFile(victim, content, 0o600))
			must(t, os.Link(victim, filepath.Join(target, "f")))
			before := describe(t, victim)
			_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
			must(t, err)
			sameTree(t, target, src)
			sameDescription(t, describe(t, victim), before)
		})
	}
}

func TestKindsThatChanged(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"was-dir": []byte("file"), "was-file/inside": []byte("x"), "was-full/inside": []byte("x"), "was-pipe": []byte("file")})
	must(t, os.Symlink("anywhere", filepath.Join(src, "was-file-too")))
	r := backup(t, repo, src)
	target := t.TempDir()
	write(t, target, map[string][]byte{"was-file": []byte("file"), "was-file-too": []byte("file")})
	must(t, os.Mkdir(filepath.Join(target, "was-dir"), 0o700))
	must(t, unix.Mkfifo(filepath.Join(target, "was-pipe"), 0o600))
	_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
	must(t, err)
	sameTree(t, target, src)

	// A directory with content is not replaced unless --delete says so.
	must(t, os.Remove(filepath.Join(target, "was-dir")))
	write(t, target, map[string][]byte{"was-dir/precious": []byte("x")})
	got, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
	if !errors.Is(err, ErrIncomplete) || len(got.Missing) != 1 || !errors.Is(got.Missing[0].Err, ErrInTheWay) {
		t.Errorf("restore = %v, missing %v; want was-dir in the way", err, got.Missing)
	}
	if _, err := os.Stat(filepath.Join(target, "was-dir/precious")); err != nil {
		t.Error(err)
	}
	_, err = Restore(t.Context(), repo, r.SnapshotID, target, Options{Delete: true})
	must(t, err)
	sameTree(t, target, src)
}

func TestDelete(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"a/keep": []byte("1"), "b/keep": []byte("2")})
	r := backup(t, repo, src)
	target, elsewhere := t.TempDir(), t.TempDir()
	strangers := map[string][]byte{"a/x": []byte("x"), "a/dir/deep/y": []byte("y"), "b/z": []byte("z"), "top": []byte("t")}
	write(t, elsewhere, map[string][]byte{"safe": []byte("safe")})
	write(t, target, strangers)
	must(t, os.Symlink(elsewhere, filepath.Join(target, "a/link")))

	got, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Delete: true, Select: func(p string, dir bool) (bool, bool) { return p != "/top" && p != "/b/z", true }})
	must(t, err)
	same(t, content(t, target), map[string]string{"a/keep": "1", "b/keep": "2", "b/z": "z", "top": "t"})
	if got.Deleted != 3 {
		t.Errorf("%d deleted; want x, dir and link", got.Deleted)
	}
	_, err = Restore(t.Context(), repo, r.SnapshotID, target, Options{Delete: true})
	must(t, err)
	sameTree(t, target, src)
	same(t, content(t, elsewhere), map[string]string{"safe": "safe"})
}

// A killed restore leaves unfinished files and directories of any content. They are used, proved, and gone afterwards.
func TestLeftoversAreUsedAndRemoved(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{PackBytes: 4 << 20, Chunks: repository.DatabaseChunks()})
	src := t.TempDir()
	big := noise("big", 4<<20)
	write(t, src, map[string][]byte{"big": big, "dir/a": noise("a", 100), "dir/sub/b": noise("b", 100), "dir/same": noise("c", 100), "old": noise("old", 100)})
	must(t, os.Symlink("a", filepath.Join(src, "dir/link")))
	r := backup(t, repo, src)

	target := t.TempDir()
	half := append(bytes.Clone(big[:2<<20]), noise("junk", 3<<20)...)
	dir := unfinishedName("dir")
	write(t, target, map[string][]byte{
		unfinishedName("big"):     half,
		unfinishedName("old"):     []byte("junk"),
		"old":                     noise("old", 100),
		unfinishedName("nothing"): []byte("junk"),
		dir + "/a":                noise("wrong", 100),
		dir + "/same":             noise("c", 100),
		dir + "/sub":              []byte("a file here"),
		dir + "/link/x":           []byte("a directory here"),
		dir + "/gone/deep":        []byte("not in the snapshot"),
	})
	got, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
	must(t, err)
	sameTree(t, target, src)
	if got.Bytes > 3<<20 || got.SkippedBytes < 1<<20 {
		t.Errorf("%d bytes written, %d skipped; want the right half of big kept", got.Bytes, got.SkippedBytes)
	}
}

func TestReservedNames(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"f": []byte("1"), unfinishedName("f"): []byte("2"), unfinishedName("other"): []byte("3")})
	r := backup(t, repo, src)
	target := t.TempDir()
	for range 2 {
		got, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
		if !errors.Is(err, ErrIncomplete) || len(got.Missing) != 1 || !errors.Is(got.Missing[0].Err, ErrReserved) {
			t.Fatalf("restore = %v, missing %v; want ErrReserved for one", err, got.Missing)
		}
		same(t, content(t, target), map[string]string{"f": "1", unfinishedName("other"): "3"})
	}
}

func TestSparse(t *testing.T) {
	t.Parallel()
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	mixed := make([]byte, 6<<20)
	copy(mixed[1<<20:], noise("x", 100_000))
	copy(mixed[5<<20+17:], "here")
	write(t, src, map[string][]byte{"zero": make([]byte, 40<<20), "mixed": mixed, "tiny": make([]byte, 10), "odd": append(make([]byte, 3<<20), "end"...)})
	r := backup(t, repo, src)
	for _, sparse := range []bool{false, true} {
		t.Run(fmt.Sprint(sparse), func(t *testing.T) {
			target := filepath.Join(t.TempDir(), "t")
			_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Sparse: sparse, Verify: true})
			must(t, err)
			sameTree(t, target, src)
			used := func(name string) int64 {
				var st unix.Stat_t
				must(t, unix.Stat(filepath.Join(target, name), &st))
				return st.Blocks * 512
			}
			if n := used("zero"); n > 0 {
				t.Errorf("40 MiB of zeros take %d bytes", n)
			}
			if n := used("mixed"); sparse && n > 256<<10 {
				t.Errorf("mixed takes %d bytes; want holes", n)
			}
			// Over something else, zeros are written.
			must(t, os.WriteFile(filepath.Join(target, "mixed"), append(bytes.Clone(mixed[:4<<20]), noise("y", 2<<20)...), 0o600))
			_, err = Restore(t.Context(), repo, r.SnapshotID, target, Options{Sparse: sparse})
			must(t, err)
			sameTree(t, target, src)
		})
	}
}

// Whoever does not wait for the disk gets the same files, and what a loss of power left empty is mended by another restore.
func TestNoSync(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"d/f": noise("f", 2<<20), "g": noise("g", 100)})
	r := backup(t, repo, src)
	syncs := 0
	flush = func(fd int) error {
		syncs++
		return durable.Syncfs(fd)
	}
	defer func() { flush = durable.Syncfs }()
	target := filepath.Join(t.TempDir(), "t")
	for range 2 {
		_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{NoSync: true})
		must(t, err)
		sameTree(t, target, src)
		must(t, os.Truncate(filepath.Join(target, "d/f"), 0))
	}
	if syncs > 0 {
		t.Errorf("%d syncs without any wish for one", syncs)
	}
	_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{})
	must(t, err)
	sameTree(t, target, src)
	if syncs == 0 {
		t.Error("a restore ends before all is on disk")
	}
}

func TestVerifyFindsWhatChangedAfterwards(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"f": noise("f", 2<<20), "g": noise("g", 100)})
	r := backup(t, repo, src)
	target := t.TempDir()
	got, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Verify: true, Progress: func(p Progress) {}, Report: func(o Outcome) {
		if o.Path == "/f" && o.Err == nil { // it has its name already
			must(t, os.WriteFile(filepath.Join(target, "f"), noise("bad", 2<<20), 0o600))
		}
	}})
	if !errors.Is(err, ErrIncomplete) || len(got.Missing) != 1 || !errors.Is(got.Missing[0].Err, ErrVerify) || got.Files != 1 {
		t.Errorf("restore = %v, missing %v; want ErrVerify for f", err, got.Missing)
	}
}

// What is left as it is does not become the content of its other names.
func TestLinkOfWhatIsLeft(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"a": []byte("right")})
	must(t, os.Link(filepath.Join(src, "a"), filepath.Join(src, "b")))
	must(t, os.Link(filepath.Join(src, "a"), filepath.Join(src, "c")))
	r := backup(t, repo, src)
	target := t.TempDir()
	write(t, target, map[string][]byte{"a": []byte("mine")})
	_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Overwrite: OverwriteNever})
	must(t, err)
	same(t, content(t, target), map[string]string{"a": "mine", "b": "right", "c": "right"})
	if inode(t, filepath.Join(target, "b")) != inode(t, filepath.Join(target, "c")) {
		t.Error("b and c are two files; want one")
	}
}

// A directory that an earlier run left keeps its unfinished name when this one is broken off: nobody has proved it.
func TestLeftoversOfABrokenRun(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	write(t, src, map[string][]byte{"dir/a": noise("a", 100), "dir/b": noise("b", 100)})
	r := backup(t, repo, src)
	target := t.TempDir()
	write(t, target, map[string][]byte{unfinishedName("dir") + "/a": noise("wrong", 100)})
	ctx, cancel := context.WithCancel(t.Context())
	_, err := Restore(ctx, repo, r.SnapshotID, target, Options{Select: func(p string, dir bool) (bool, bool) {
		if p == "/dir/b" {
			cancel()
		}
		return true, true
	}})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("restore = %v; want context.Canceled", err)
	}
	if _, err := os.Lstat(filepath.Join(target, "dir")); err == nil {
		t.Error("dir has its name; want it unfinished")
	}
	_, err = Restore(t.Context(), repo, r.SnapshotID, target, Options{})
	must(t, err)
	sameTree(t, target, src)
}

func TestNewerLinksAreKept(t *testing.T) {
	repo, _ := newRepo(t, repository.Options{})
	src := t.TempDir()
	must(t, os.Symlink("old", filepath.Join(src, "link")))
	write(t, src, map[string][]byte{"was-file": []byte("old")})
	r := backup(t, repo, src)
	target := t.TempDir()
	later := unix.NsecToTimespec(time.Now().Add(time.Hour).UnixNano())
	for _, name := range []string{"link", "was-file"} {
		must(t, os.Symlink("new", filepath.Join(target, name)))
		must(t, unix.UtimesNanoAt(unix.AT_FDCWD, filepath.Join(target, name), []unix.Timespec{later, later}, unix.AT_SYMLINK_NOFOLLOW))
	}
	_, err := Restore(t.Context(), repo, r.SnapshotID, target, Options{Overwrite: OverwriteIfNewer})
	must(t, err)
	for _, name := range []string{"link", "was-file"} {
		if to, _ := os.Readlink(filepath.Join(target, name)); to != "new" {
			t.Errorf("%s leads to %q; want what is newer than the snapshot left as it is", name, to)
		}
	}
}
