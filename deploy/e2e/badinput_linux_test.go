//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
)

// mountVolume gives dir a file system of its own whose size can be changed, and keeps what is in dir. It returns why it
// cannot.
func mountVolume(t *testing.T, dir string) error {
	t.Helper()
	if os.Geteuid() != 0 {
		return errors.New("mounting a volume needs root")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	kept := tree(t, dir)
	if err := syscall.Mount("dengbei-e2e", dir, "tmpfs", 0, volumeOptions(volumeBytes)); err != nil {
		return fmt.Errorf("mount a volume on %s: %w", dir, err)
	}
	t.Cleanup(func() { detach(t, dir) })
	for name, text := range kept {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return nil
}

// detach unmounts dir, unless that was done.
func detach(t *testing.T, dir string) {
	t.Helper()
	if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil && err != syscall.EINVAL {
		t.Error(err)
	}
}

// bindReadOnly mounts a directory on another, as a NAS is mounted.
func bindReadOnly(t *testing.T, from, dir string) (unmount func()) {
	t.Helper()
	must(t, syscall.Mount(from, dir, "", syscall.MS_BIND, ""))
	unmount = func() { detach(t, dir) }
	t.Cleanup(unmount)
	must(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY, ""))
	return unmount
}

func volumeOptions(bytes int64) string { return fmt.Sprintf("size=%d,mode=0700", bytes) }

// resize makes the volume at dir as large as what is in it and free bytes more.
func resize(t *testing.T, dir string, free int64) {
	t.Helper()
	var err error
	for range 100 {
		var st syscall.Statfs_t
		must(t, syscall.Statfs(dir, &st))
		used := int64(st.Blocks-st.Bfree) * st.Bsize
		if err = syscall.Mount("dengbei-e2e", dir, "tmpfs", syscall.MS_REMOUNT, volumeOptions(used+free)); err != syscall.EINVAL { // else more is used by now
			break
		}
	}
	if err != nil {
		t.Fatalf("give the volume %s %d free bytes: %v", dir, free, err)
	}
}

// nobody is a user without rights.
func nobody() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
}
