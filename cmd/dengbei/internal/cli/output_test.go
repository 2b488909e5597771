package cli

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"dengbei/cmd/dengbei/term"
)

func TestSafeShowsControlCharacters(t *testing.T) {
	defer goleak.VerifyNone(t)
	if got, want := term.Safe("办件·\x1b[31m\n\u202e."), `办件·\u001b[31m\u000a\u202e.`; got != want {
		t.Errorf("safe() = %q; want %q", got, want)
	}
}

func TestNewDirectoryIsWholeOrNotThere(t *testing.T) {
	dir := t.TempDir()
	fill := func(partial string) error { return os.WriteFile(filepath.Join(partial, "x"), nil, 0o600) }
	at := func(name string) string { return filepath.Join(dir, name) }
	if err := errors.Join(os.Mkdir(at("empty"), 0o700), os.Mkdir(at("full"), 0o700), os.WriteFile(at("full/y"), nil, 0o600), os.Symlink("empty", at("link"))); err != nil {
		t.Fatal(err)
	}
	for name, ok := range map[string]bool{"new": true, "empty": true, "full": false, "full/y": false, "link": false, "nowhere/new": false} {
		if err := NewDirectory(at(name), fill); (err == nil) != ok {
			t.Errorf("%s: %v; want that it works: %t", name, err, ok)
		}
		if _, err := os.Stat(at(name + "/x")); ok && err != nil {
			t.Error(err)
		}
	}
	if err := NewDirectory(at("cut off"), func(partial string) error { return errors.Join(fill(partial), io.ErrUnexpectedEOF) }); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("newDirectory = %v; want what filling it gave", err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 4 {
		t.Errorf("%v, %v are there; want new, empty, full and link", left, err)
	}
}

func TestWriteFileDurableReplacesOnlyIfAsked(t *testing.T) {
	defer goleak.VerifyNone(t)
	path := filepath.Join(t.TempDir(), "f")
	if err := WriteFileDurable(path, []byte("one"), 0o600, false); err != nil {
		t.Fatal(err)
	}
	if err := WriteFileDurable(path, []byte("two"), 0o600, false); !os.IsExist(err) && !strings.Contains(err.Error(), "exists") {
		t.Errorf("second write without replace: %v; want that it exists", err)
	}
	if b, _ := os.ReadFile(path); string(b) != "one" {
		t.Errorf("content %q; want the first", b)
	}
	if err := WriteFileDurable(path, []byte("three"), 0o600, true); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil || len(entries) != 1 {
		t.Errorf("directory holds %v, %v; want the file alone", entries, err)
	}
}

// As root, -o /dev/stdout must not make a file of it.
func TestWriteFileDurableReplacesFilesOnly(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "link")
	if err := os.Symlink(os.DevNull, link); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{link, dir} {
		if err := WriteFileDurable(path, []byte("x"), 0o600, true); !IsUsage(err) {
			t.Errorf("write over %s: %v; want that it is no regular file", path, err)
		}
	}
	if to, err := os.Readlink(link); err != nil || to != os.DevNull {
		t.Errorf("the link leads to %q, %v; want it as it was", to, err)
	}
}
