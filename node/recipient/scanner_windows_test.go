package recipient

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/windows"
)

// scan keeps a file to itself for a second, as a virus scanner does.
func scan(t *testing.T, path string) {
	h, err := windows.CreateFile(windows.StringToUTF16Ptr(path), windows.GENERIC_READ, 0, nil, windows.OPEN_EXISTING, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(time.Second, func() { _ = windows.CloseHandle(h) })
}

// TestWindowsClient in deploy/e2e runs this under Wine.
func TestOfficeRestoreWaitsForAVirusScanner(t *testing.T) {
	dir := t.TempDir()
	defer os.Remove(dir)
	f, err := OpenFolder(filepath.Join(dir, "to"), "x", Files, "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Remove() // the removal of t.TempDir fails under Wine 8
	if err := errors.Join(f.Began("1"), take(f.Recipient, one, "data/a", "a"), os.WriteFile(filepath.Join(f.Partial(), "arrived"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	scan(t, filepath.Join(f.Partial(), "arrived"))
	if name, err := f.dir.names.move("arrived", "正文.txt"); name != "正文.txt" || err != nil {
		t.Errorf("move = %q, %v; want the file under its own name", name, err)
	}
	if err := f.Finish(time.Now()); err != nil {
		t.Fatal(err)
	}
	scan(t, filepath.Join(f.Partial(), one, "a"))
	if err := f.ReadBack(t.Context(), func(int) {}); err != nil {
		t.Errorf("ReadBack = %v", err)
	}
	if mayBeName(windows.ERROR_SHARING_VIOLATION) {
		t.Error("a file that stays in use would get another name")
	}
}
