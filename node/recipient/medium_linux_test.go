package recipient

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A medium that changes a byte is found out, and the next run fetches the file again.
func TestReadBackFindsWhatTheMediumChanged(t *testing.T) {
	for _, name := range []string{one + "/bagit.txt", one + "/data/a", listName} {
		target := filepath.Join(t.TempDir(), "to")
		fill := func() *Folder {
			f, err := OpenFolder(target, "x", Records, "")
			if err != nil {
				t.Fatal(err)
			}
			err = f.Began("1")
			_, last, _ := f.Behind()
			if last == "" {
				err = errors.Join(err, take(f.Recipient, one, "bagit.txt", "BagIt"))
			}
			if last != "data/a" {
				err = errors.Join(err, take(f.Recipient, one, "data/a", "a"))
			}
			if err := errors.Join(err, f.Finish(time.Now())); err != nil {
				t.Fatal(err)
			}
			return f
		}
		f := fill()
		content, err := os.ReadFile(filepath.Join(f.Partial(), name))
		if err != nil {
			t.Fatal(err)
		}
		content[0] ^= 1
		if err := os.WriteFile(filepath.Join(f.Partial(), name), content, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(f.ReadBack(t.Context(), func(int) {}), f.Close()); !errors.Is(err, ErrReadBack) || !strings.Contains(err.Error(), name) {
			t.Errorf("ReadBack = %v; want ErrReadBack for %s", err, name)
		}
		f = fill()
		if err := errors.Join(f.ReadBack(t.Context(), func(int) {}), f.Settle()); err != nil || len(f.Renamed) > 0 {
			t.Errorf("the next run after %s: %v, renamed %q", name, err, f.Renamed)
		}
	}
}

// The limit of the process stands in for FAT32's 4 GiB: both give EFBIG. It also binds the log of opened files that go test keeps.
func TestAFileThatIsTooLargeStopsNoOther(t *testing.T) {
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &before); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 16 << 20, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_FSIZE, &before)
	target := filepath.Join(t.TempDir(), "to")
	f, err := OpenFolder(target, "x", Files, "")
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(f.Began("1"), take(f.Recipient, one, "data/a", strings.Repeat("a", 17<<20)), take(f.Recipient, one, "data/b", "b"),
		f.Finish(time.Now()), f.ReadBack(t.Context(), func(int) {}), f.Settle())
	if err != nil || f.Files != 1 || len(f.Gaps) != 1 || f.Gaps[0].Reason != "TARGET" {
		t.Fatalf("%+v, %v; want one file, and one missing because of the target", f.Summary, err)
	}
	if got := tree(t, target); !strings.HasPrefix(got, one+"/b=b missing.txt="+one+"/a: the target cannot hold it: file too large") {
		t.Errorf("the target has %s", got)
	}
}
