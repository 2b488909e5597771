//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/chunkstore/chunktest"
	"dengbei/deploy/e2e/network"
)

const (
	imageBytes = 8 << 30 // sparse

	// ext4 and XFS share this ioctl: see ioctl_xfs_goingdown(2).
	ioctlShutdown      = 0x8004587d
	shutdownNoLogFlush = 2

	loopMajor = 7
)

// loopDisk is a file system in an image, which can lose all that was not synced.
type loopDisk struct {
	image, dir string
	fileSystem string
}

// newLoopDisk makes and mounts a file system, or skips the test.
func newLoopDisk(t *testing.T, fileSystem string) *loopDisk {
	if os.Geteuid() != 0 {
		t.Skip("mounting an image needs root")
	}
	needs(t, "mount", "losetup", "mkfs."+fileSystem)

	d := &loopDisk{image: filepath.Join(t.TempDir(), "image"), dir: t.TempDir(), fileSystem: fileSystem}
	must(t, os.WriteFile(d.image, nil, 0o600))
	must(t, os.Truncate(d.image, imageBytes))
	chunktest.Run(t, exec.Command("mkfs."+fileSystem, "-q", d.image))

	if err := d.mount(); err != nil {
		t.Skipf("needs a loop device, and %s in the kernel: %v", fileSystem, err)
	}
	t.Cleanup(func() { detach(t, d.dir) }) // which frees the loop device too
	return d
}

func (d *loopDisk) mount() error {
	if out, err := exec.Command("mount", "-t", d.fileSystem, "-o", "loop", d.image, d.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("mount %s: %w: %s", d.image, err, out)
	}
	return nil
}

// control calls f with a descriptor of the mounted image, and never of the file system below it.
func (d *loopDisk) control(t *testing.T, f func(fd int) error) {
	root, err := os.Open(d.dir)
	must(t, err)
	defer root.Close()

	var own, parent unix.Stat_t
	must(t, unix.Fstat(int(root.Fd()), &own), unix.Stat(filepath.Dir(d.dir), &parent))
	if own.Dev == parent.Dev || unix.Major(own.Dev) != loopMajor {
		t.Fatalf("no image is mounted on %s", d.dir)
	}

	must(t, f(int(root.Fd())))
}

func (d *loopDisk) sync(t *testing.T) { d.control(t, unix.Syncfs) }

// unsynced is a file whose loss shows that a cut was one.
func (d *loopDisk) unsynced() string { return filepath.Join(d.dir, "unsynced") }

// cutPower shuts the file system down without writing its journal or its dirty pages.
func (d *loopDisk) cutPower(t *testing.T) {
	must(t, os.WriteFile(d.unsynced(), []byte(t.Name()), 0o600))
	d.control(t, func(fd int) error { return unix.IoctlSetPointerInt(fd, ioctlShutdown, shutdownNoLogFlush) })
}

// restorePower mounts the image again. Its users must have ended.
func (d *loopDisk) restorePower(t *testing.T) {
	network.Until(t, time.Minute, "the image is unmounted", func(context.Context) error { return unix.Unmount(d.dir, 0) })

	// A mount namespace that was made meanwhile keeps the dead file system, and mount would reuse it. Removing the mount point ends that.
	must(t, os.Remove(d.dir))
	network.Until(t, time.Minute, "the loop device is free", func(ctx context.Context) error {
		devices, err := exec.CommandContext(ctx, "losetup", "--associated", d.image).Output()
		if len(devices) > 0 {
			return fmt.Errorf("still attached: %s", devices)
		}
		return err
	})

	must(t, os.Mkdir(d.dir, 0o700))
	must(t, d.mount())

	if kept, _ := os.ReadFile(d.unsynced()); string(kept) == t.Name() { // it is missing or empty
		t.Fatal("a write without a sync has outlasted the cut")
	}
	must(t, os.RemoveAll(d.unsynced()))
}
