//go:build e2e && linux

package simulation

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// envMounts names the mount namespace that a node enters.
const envMounts = "DENGBEI_SIMULATION_MOUNTS"

type diskFault int

const (
	noFault    diskFault = iota
	writesHang           // reads come from the cache, as with a stalled array
	allHangs             // as with a hard-mounted NAS
	readOnly             // as after the kernel has met a disk error
)

// faultyDisk is a FUSE file system that covers a directory, and passes calls on to it. It is mounted in a namespace of its own, so the test
// goes on seeing the directory itself. If the test is killed, the kernel fails the calls that hang, and the mount ends with the node.
type faultyDisk struct {
	fuse.RawFileSystem
	namespace string // its path
	unmount   chan struct{}
	unmounted chan error

	mu      sync.Mutex // guards fault
	fault   diskFault
	changed sync.Cond
}

// mountFaultyDisk needs /dev/fuse and the right to mount.
func mountFaultyDisk(dir string) (*faultyDisk, error) {
	root, err := fusefs.NewLoopbackRoot(dir)
	if err != nil {
		return nil, err
	}
	device, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/fuse: %w", err)
	}
	cache := new(time.Second)
	d := &faultyDisk{
		RawFileSystem: fusefs.NewNodeFS(root, &fusefs.Options{EntryTimeout: cache, AttrTimeout: cache}),
		unmount:       make(chan struct{}), unmounted: make(chan error),
	}
	d.changed.L = &d.mu
	mounted := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: no other goroutine may run in the namespace
		d.namespace = fmt.Sprintf("/proc/%d/task/%d/ns/mnt", os.Getpid(), unix.Gettid())
		err := mountPrivately(device, dir)
		if mounted <- err; err == nil {
			<-d.unmount
			d.unmounted <- unix.Unmount(dir, unix.MNT_FORCE|unix.MNT_DETACH)
		}
	}()
	if err := <-mounted; err != nil {
		return nil, errors.Join(fmt.Errorf("mount FUSE in a new namespace: %w", err), unix.Close(device))
	}
	// With passthrough, the kernel would write to the files without asking.
	server, err := fuse.NewServer(d, fmt.Sprint("/dev/fd/", device), &fuse.MountOptions{DisableXAttrs: true, DisableSplice: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH})
	if err != nil {
		return nil, errors.Join(err, d.close())
	}
	go server.Serve()
	return d, nil
}

func mountPrivately(device int, dir string) error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return err
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return err
	}
	options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=%d,group_id=%d", device, unix.S_IFDIR, os.Geteuid(), os.Getegid())
	return unix.Mount("dengbei-simulation", dir, "fuse", unix.MS_NOSUID|unix.MS_NODEV, options)
}

// execIn starts this program again in a mount namespace: only a single thread can enter one.
func execIn(namespace string) error {
	runtime.LockOSThread()
	f, err := os.Open(namespace)
	if err != nil {
		return err
	}
	defer f.Close()
	err = errors.Join(unix.Unshare(unix.CLONE_FS), unix.Setns(int(f.Fd()), unix.CLONE_NEWNS), os.Unsetenv(envMounts),
		unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0)) // only the first thread has that from the launcher
	if err != nil {
		return err
	}
	return unix.Exec(os.Args[0], os.Args, os.Environ())
}

func (d *faultyDisk) close() error {
	d.set(noFault)
	close(d.unmount)
	return <-d.unmounted
}

func (d *faultyDisk) set(f diskFault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = f
	d.changed.Broadcast()
}

// outlast waits while the disk has one of the faults, and returns the one that it has then.
func (d *faultyDisk) outlast(faults ...diskFault) diskFault {
	d.mu.Lock()
	defer d.mu.Unlock()
	for slices.Contains(faults, d.fault) {
		d.changed.Wait()
	}
	return d.fault
}

func (d *faultyDisk) write(call func() fuse.Status) fuse.Status {
	if d.outlast(writesHang, allHangs) == readOnly {
		return fuse.EROFS
	}
	return call()
}

func (d *faultyDisk) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	if d.outlast(writesHang, allHangs) == readOnly {
		return 0, fuse.EROFS
	}
	return d.RawFileSystem.Write(cancel, in, data)
}

func (d *faultyDisk) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.Create(cancel, in, name, out) })
}

func (d *faultyDisk) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.Mkdir(cancel, in, name, out) })
}

func (d *faultyDisk) Rename(cancel <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.Rename(cancel, in, from, to) })
}

func (d *faultyDisk) Link(cancel <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.Link(cancel, in, name, out) })
}

func (d *faultyDisk) Unlink(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.Unlink(cancel, in, name) })
}

func (d *faultyDisk) Rmdir(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.Rmdir(cancel, in, name) })
}

func (d *faultyDisk) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.SetAttr(cancel, in, out) })
}

func (d *faultyDisk) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return d.write(func() fuse.Status { return d.RawFileSystem.Fsync(cancel, in) })
}

func (d *faultyDisk) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	d.outlast(allHangs)
	return d.RawFileSystem.Lookup(cancel, in, name, out)
}

func (d *faultyDisk) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	d.outlast(allHangs)
	return d.RawFileSystem.GetAttr(cancel, in, out)
}

func (d *faultyDisk) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	d.outlast(allHangs)
	return d.RawFileSystem.Open(cancel, in, out)
}

func (d *faultyDisk) OpenDir(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	d.outlast(allHangs)
	return d.RawFileSystem.OpenDir(cancel, in, out)
}

func (d *faultyDisk) StatFs(cancel <-chan struct{}, in *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	d.outlast(allHangs)
	return d.RawFileSystem.StatFs(cancel, in, out)
}
