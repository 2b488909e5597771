package render

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestViewerProgramsAreConfined(t *testing.T) {
	work, data := t.TempDir(), t.TempDir()
	own, key := filepath.Join(work, "own"), filepath.Join(data, "key")
	if err := errors.Join(os.WriteFile(own, []byte("own"), 0o600), os.WriteFile(key, []byte("secret"), 0o600)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/usr/bin/env", "cat", "/proc/self/status", own, key)
	var printed strings.Builder
	cmd.Stdout = &printed
	err := errors.Join(confinedStart(cmd, cmd.Path, work), cmd.Wait())
	out := printed.String()
	_, _, noLandlock := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	if !strings.Contains(out, "Seccomp:\t2") || noLandlock == 0 && !strings.HasSuffix(out, "\nown") {
		t.Errorf("it has read %s: %v", out, err)
	}
	if _, err := os.ReadFile(key); err != nil {
		t.Errorf("the caller is confined too: %v", err)
	}
}
