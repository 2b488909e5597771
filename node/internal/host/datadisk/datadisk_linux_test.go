package datadisk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFstab(t *testing.T) {
	top := resolve(t.TempDir())
	point := filepath.Join(top, "data disk")
	must(t, os.Mkdir(point, 0o755))
	must(t, os.Symlink("data disk/dengbei", filepath.Join(top, "link")))
	line := "UUID=1 " + top + `/data\040disk/ ext4 `

	for _, tt := range []struct{ name, table, dir, want string }{
		{"the mount point", line + "nofail 0 2", point, point},
		{"below it", "/dev/a / ext4 defaults\n\n" + line, point + "/a/b", point},
		{"a dangling link", line, top + "/link/data", point},
		{"beside it", line, point + "2", ""},
		{"a comment", "#" + line, point, ""},
		{"a bind mount", line + "rw,bind", point, ""},
		{"mounted", "proc /proc proc defaults", "/proc/none", ""},
	} {
		if got := unmountedIn(tt.table, resolve(tt.dir)); got != tt.want {
			t.Errorf("%s: %q; want %q", tt.name, got, tt.want)
		}
	}
}

func TestNoteTellsUntilItIsRemoved(t *testing.T) {
	t.Setenv("CACHE_DIRECTORY", t.TempDir())
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("cannot mount a file system: %v", err)
	}
	must(t, errors.Join(Remember(dir, "330102"), CheckNew(dir), syscall.Unmount(dir, 0)))

	must(t, syscall.Mount(dir, dir, "", syscall.MS_BIND, "")) // as systemd does
	defer func() { must(t, syscall.Unmount(dir, 0)) }()
	_, file := readNote(dir)
	if err := CheckNew(dir); !strings.Contains(fmt.Sprint(err), "remove "+file) {
		t.Errorf("without the disk: %v", err)
	}

	keys := filepath.Join(dir, "keys") // the centre was moved to the system disk
	must(t, errors.Join(os.Mkdir(keys, 0o700), Check(dir), os.Remove(keys)))

	must(t, os.Remove(file))
	if _, unknown := errors.AsType[EmptyError](Check(dir)); !unknown {
		t.Errorf("without the note: %v", Check(dir))
	}
}
