package recipient

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/nodepb"
)

// A kill loses only files that were not read back, and the next run fetches those again.
func TestEarlyReadBackAfterAKill(t *testing.T) {
	const files = 2*batchFiles + 3
	dir, killed := t.TempDir(), t.TempDir()
	fill := func(dir string) (f *Folder, adopted uint64) {
		f, err := OpenFolder(filepath.Join(dir, "to"), "x", Files, "")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		f.ReadBackEarly()
		adopted, err = f.Files, f.Began("1")
		for i := adopted; i < files && err == nil; i++ {
			err = take(f.Recipient, one, fmt.Sprint(payload, i), fmt.Sprint(i))
		}
		if err := errors.Join(err, f.early.running.Wait()); err != nil {
			t.Fatal(err)
		}
		return f, adopted
	}
	first, _ := fill(dir)
	if err := os.CopyFS(killed, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	f, adopted := fill(killed)
	if want := uint64(files - len(first.early.batch) - len(first.early.reading)); adopted != want || adopted == 0 {
		t.Errorf("%d files are adopted, want %d", adopted, want)
	}
	if err := errors.Join(first.Finish(time.Now()), f.Finish(time.Now()), f.ReadBack(t.Context(), func(int) {})); err != nil || f.List() != first.List() || len(f.Renamed) > 0 {
		t.Errorf("the second run: %v, renamed %v", err, f.Renamed)
	}
	err := os.Remove(filepath.Join(first.Partial(), one, "0"))
	if got := first.ReadBack(t.Context(), func(int) {}); err != nil || !errors.Is(got, ErrReadBack) {
		t.Errorf("a file that was removed after its read-back: %v, %v", got, err)
	}
}

func openEarly(t *testing.T, target string) *Folder {
	t.Helper()
	f, err := OpenFolder(target, "x", Records, one)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	f.ReadBackEarly()
	if err := f.Began("1"); err != nil {
		t.Fatal(err)
	}
	return f
}

// takeFlipped gives a recipient a file with one bit other than certified.
func takeFlipped(r *Recipient, path, certified string) error {
	sent := []byte(certified)
	sent[0] ^= 1
	if err := r.Next(fileOf(one, path, certified)); err != nil {
		return err
	}
	_, err := r.Write(sent)
	return err
}

func TestAFileThatArrivedWrongGetsNoNameAndComesAgain(t *testing.T) {
	for _, content := range []string{"b", strings.Repeat("b", maxEarlyBytes+1)} {
		target := filepath.Join(t.TempDir(), "to")
		f := openEarly(t, target)
		err := take(f.Recipient, one, "data/a", "a")
		if err == nil {
			err = takeFlipped(f.Recipient, "data/b", content)
		}
		if err == nil {
			err = take(f.Recipient, one, "data/c", "c")
		}
		if err == nil {
			err = f.Take(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_End{}})
		}
		if !errors.Is(err, ErrAgain) || !strings.Contains(err.Error(), "data/b") {
			t.Fatalf("%d bytes: %v; want ErrAgain for data/b", len(content), err)
		}
		if _, last, have := f.Behind(); last != "data/a" || have != 0 || tree(t, filepath.Join(f.Partial(), "data")) != "a=a" {
			t.Fatalf("%d bytes: it goes on behind %s and %d bytes; want only data/a", len(content), last, have)
		}
		err = errors.Join(take(f.Recipient, one, "data/b", content), f.Missing(Gap{Number: one, Path: "data/c"}), take(f.Recipient, one, "data/d", "d"))
		if _, last, _ := f.Behind(); last != "data/d" {
			t.Errorf("it goes on behind %s; want data/d, which waits", last)
		}
		err = errors.Join(err, f.Finish(time.Now()), f.ReadBack(t.Context(), func(int) {}), f.Settle())
		if left, _ := filepath.Glob(filepath.Join(target, ".*")); err != nil || f.Files != 3 || len(left) > 0 {
			t.Errorf("%d bytes: %v, %d files, and %q left over", len(content), err, f.Files, left)
		}
	}
}

func TestEarlyReadBackFindsWhatTheMediumChanged(t *testing.T) {
	for name, tt := range map[string]struct {
		path, content string
		restart       bool // so that no checksum is known
	}{
		"small": {"data/b", "b", false}, "tag file": {"bag-info.txt", "b", false},
		"after a restart": {"data/b", "b", true},
	} {
		target := filepath.Join(t.TempDir(), "to")
		f := openEarly(t, target)
		err := take(f.Recipient, one, tt.path, tt.content)
		if tt.restart {
			err = errors.Join(err, f.Close())
			f = openEarly(t, target)
		}
		changed := tt.path
		if f.early.newest() != nil {
			changed = f.dir.temp
		}
		file, opened := f.dir.root.OpenFile(changed, os.O_WRONLY, 0)
		_, written := io.WriteString(file, "c")
		if err := errors.Join(err, opened, written, file.Close(), take(f.Recipient, one, "data/z", "z"), f.Finish(time.Now())); err != nil {
			t.Fatal(name, err)
		}
		if err := f.ReadBack(t.Context(), func(int) {}); !errors.Is(err, ErrReadBack) || !strings.Contains(err.Error(), tt.path) {
			t.Errorf("%s: ReadBack = %v; want ErrReadBack for %s", name, err, tt.path)
		}
		if got := tree(t, filepath.Join(f.Partial(), "data")); got != "z=z" {
			t.Errorf("%s: the folder has %.40q; want the sound file alone", name, got)
		}
	}
}

// A large file gets its name only if all of it was read back. All but its last step is read while it arrives.
func TestALargeFileIsReadBackWhileItArrives(t *testing.T) {
	const size = trailingBytes + 10
	content := strings.Repeat("b", size)
	it := fileOf(one, "data/b", content)

	for name, changedAt := range map[string]int64{"sound": -1, "first step": 5, "last step": trailingBytes + 1, "grown": size} {
		f := openEarly(t, filepath.Join(t.TempDir(), "to"))
		if err := f.Next(it); err != nil {
			t.Fatal(err)
		}
		medium, err := f.dir.root.OpenFile(partName, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		send := func(from, to int64) {
			_, err := io.WriteString(f, content[from:to])
			if from <= changedAt && changedAt < to {
				_, changed := medium.WriteAt([]byte("c"), changedAt)
				err = errors.Join(err, changed)
			}
			if err != nil {
				t.Fatal(name, err)
			}
		}

		send(0, 10)
		send(10, size-1)
		if f.dir.trailing.wait(); f.dir.trailing.readBytes != trailingBytes {
			t.Errorf("%s: %d bytes are read back before the last arrives; want %d", name, f.dir.trailing.readBytes, trailingBytes)
		}
		if changedAt == size {
			_, err = medium.WriteAt([]byte("c"), size)
		}
		if err := errors.Join(err, medium.Close()); err != nil {
			t.Fatal(err)
		}
		send(size-1, size)

		_, named := f.dir.root.Lstat("data/b")
		err = errors.Join(f.Finish(time.Now()), f.ReadBack(t.Context(), func(int) {}))
		if sound := changedAt < 0; sound != (named == nil) || sound && err != nil || !sound && !errors.Is(err, ErrReadBack) {
			t.Errorf("%s: Lstat = %v, ReadBack = %v; want a name and no error only for the sound file", name, named, err)
		}
	}
}

// The part that an earlier run has left counts for both digests and for the checksum.
func TestEarlyReadBackOfAResumedFile(t *testing.T) {
	target, it := filepath.Join(t.TempDir(), "to"), fileOf(one, "data/a", "certified")
	f := openEarly(t, target)
	if err := errors.Join(f.Close(), os.WriteFile(filepath.Join(f.Partial(), partName), []byte("certi"), 0o600)); err != nil {
		t.Fatal(err)
	}
	f, it.Offset = openEarly(t, target), 5
	err := f.Next(it)
	_, written := io.WriteString(f, "fied")
	if err := errors.Join(err, written, f.Finish(time.Now()), f.ReadBack(t.Context(), func(int) {}), f.Settle()); err != nil {
		t.Fatal(err)
	}
	if got := tree(t, filepath.Join(target, "data")); got != "a=certified" {
		t.Errorf("the folder has %q", got)
	}
}
