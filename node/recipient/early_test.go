package recipient

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A kill loses only files that were not read back, and the next run fetches those again.
func TestEarlyReadBackAfterAKill(t *testing.T) {
	const files = batchFiles + 3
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
	if want := uint64(files - len(first.early.batch)); adopted != want || adopted == 0 {
		t.Errorf("%d files are adopted, want %d", adopted, want)
	}
	if err := errors.Join(f.Finish(time.Now()), f.ReadBack(t.Context(), func(int) {})); err != nil || f.List() != first.List() || len(f.Renamed) > 0 {
		t.Errorf("the second run: %v, renamed %v", err, f.Renamed)
	}
	err := errors.Join(first.Finish(time.Now()), os.Remove(filepath.Join(first.Partial(), one, "0")))
	if got := first.ReadBack(t.Context(), func(int) {}); err != nil || !errors.Is(got, ErrReadBack) {
		t.Errorf("a file that was removed after its read-back: %v, %v", got, err)
	}
}
