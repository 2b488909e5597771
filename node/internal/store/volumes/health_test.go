package volumes

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/node/internal/fixture"
)

// faultyDisk is a disk whose writes fail, hang or are slow.
type faultyDisk struct {
	chunkstore.LocalDisk
	errno, blocked atomic.Int32
	hung, slow     atomic.Bool
}

func (d *faultyDisk) fault() error {
	d.blocked.Add(1)
	defer d.blocked.Add(-1)
	for d.hung.Load() {
		time.Sleep(time.Second)
	}
	if errno := d.errno.Load(); errno != 0 {
		return syscall.Errno(errno)
	}
	return nil
}

func (d *faultyDisk) OpenFile(path string, flag int, perm fs.FileMode) (chunkstore.DiskFile, error) {
	if err := d.fault(); err != nil {
		return nil, err
	}
	return d.LocalDisk.OpenFile(path, flag, perm)
}

func (d *faultyDisk) Remove(path string) error {
	if err := d.fault(); err != nil {
		return err
	}
	return os.Remove(path)
}

func (d *faultyDisk) Rename(from, to string) error {
	if d.slow.Load() {
		time.Sleep(10 * probeTimeout)
	}
	if err := d.fault(); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// hungMount also hangs when its mark is read.
type hungMount struct {
	Backend
	disk *faultyDisk
}

func (m hungMount) ReadMark(ctx context.Context) ([]byte, error) {
	_ = m.disk.fault()
	return m.Backend.ReadMark(ctx)
}

// faultyCentre is [filled] with a on a faulty disk, and its probes running.
type faultyCentre struct {
	*centre
	disk  faultyDisk
	files Files
	names []chunkstore.Name
}

func onFaultyDisk(t *testing.T, readsHang bool, test func(*testing.T, *faultyCentre)) {
	synctest.Test(t, func(t *testing.T) {
		c := &faultyCentre{}
		c.centre, _, c.names = filled(t)
		c.useDisk("a", &c.disk)
		if v := c.set.volumes["a"]; readsHang {
			v.backend = guardedBackend{hungMount{directory{v.Path, &c.disk}, &c.disk}, v}
		}
		c.files = c.open(t, false)
		fixture.RunUntilEnd(t, c.probe)
		synctest.Wait()
		defer c.disk.hung.Store(false)
		test(t, c)

		c.disk.hung.Store(false)
		c.disk.errno.Store(0)
		c.wantState(t, "ready", "")
		c.wantOn(t, 0, append(c.names, put(t, c.files, chunkstore.Index, "afterwards")))
	})
}

// wantState gives the probes time, and checks what is reported of a.
func (c *faultyCentre) wantState(t *testing.T, state, alarm string) {
	t.Helper()
	time.Sleep(trialEvery + probeTimeout + 2*probeEvery)
	reply, err := c.Status(t.Context())
	must(t, err)
	got, alarms := reply.GetVolumes()[1], c.Alarms()
	if got.GetState() != state || len(alarms) != min(len(alarm), 1) || alarm != "" && !strings.Contains(alarms[0].Error(), alarm) {
		t.Errorf("volume %v, alarms %q; want %s and %q", got, alarms, state, alarm)
	}
}

// wantIsolated checks that writes to a fail without blocking more goroutines, and that b and admission go on.
func (c *faultyCentre) wantIsolated(t *testing.T, want error) {
	t.Helper()
	blocked := c.disk.blocked.Load()
	for range 20 {
		if _, err := c.files.Stage(chunkstore.Index); !errors.Is(err, want) {
			t.Fatalf("Stage = %v; want %v", err, want)
		}
	}
	if synctest.Wait(); c.disk.blocked.Load() > blocked {
		t.Errorf("%d calls hang; want no more than the %d before", c.disk.blocked.Load(), blocked)
	}
	other, err := c.set.Open("330102-standard-2", false, true)
	must(t, err)
	if put(t, other, chunkstore.Index, "other"); !strings.HasPrefix(other.Dir(), c.cfg.Volumes[1].Path) {
		t.Errorf("a new repository is in %s; want it on b", other.Dir())
	}
	if room, err := c.set.LimitAdmission(1); room != 1 || err != nil {
		t.Errorf("LimitAdmission = %d, %v; want room", room, err)
	}
}

func TestHungVolumeHoldsUpOnlyItsOwnWork(t *testing.T) {
	onFaultyDisk(t, true, func(t *testing.T, c *faultyCentre) {
		c.disk.hung.Store(true)
		if room, err := c.set.LimitAdmission(1); room != 1 || err != nil || len(c.Alarms()) > 0 {
			t.Errorf("LimitAdmission = %d, %v; want room, before the hang is noticed", room, err)
		}
		if err := c.files.Verify(t.Context(), c.names[0]); !chunkstore.Unreached(err) {
			t.Errorf("Verify = %v; want that nothing is known", err)
		}
		c.wantState(t, "unreachable", "does not answer")
		c.wantIsolated(t, ErrUnreachable)
	})
}

func TestVolumeWithoutWritesServesReads(t *testing.T) {
	for name, errno := range map[string]syscall.Errno{"read-only": syscall.EROFS, "failing": syscall.EIO, "hung": 0} {
		t.Run(name, func(t *testing.T) {
			onFaultyDisk(t, false, func(t *testing.T, c *faultyCentre) {
				must(t, os.WriteFile(filepath.Join(c.dir(0), "tmp", "put-left"), nil, 0o600)) // which an opening removes
				c.disk.errno.Store(int32(errno))
				c.disk.hung.Store(errno == 0)
				c.wantState(t, "read-only", "read-only")
				c.wantIsolated(t, ErrReadOnly)
				c.wantOn(t, 0, c.names)
			})
		})
	}
}

func TestAbandonedWriteIsNotConfirmed(t *testing.T) {
	onFaultyDisk(t, false, func(t *testing.T, c *faultyCentre) {
		name := chunktest.NameOf(chunkstore.Index, []byte("x"))
		in, errIn := Receive(c.files, name, 1, false)
		staged, errStage := c.files.Stage(chunkstore.Index)
		must(t, errors.Join(errIn, errStage))
		_, err := in.Write([]byte("x"))
		must(t, err)
		c.disk.hung.Store(true)
		errCommit := in.Commit(t.Context())
		_, errWrite := staged.Write([]byte("lost"))
		c.disk.hung.Store(false)
		c.wantState(t, "ready", "")
		_, errLater := staged.Commit()
		for _, err := range []error{errCommit, errWrite, errLater} {
			if !errors.Is(err, ErrReadOnly) {
				t.Errorf("a write that met the hang = %v; want ErrReadOnly", err)
			}
		}
		must(t, in.Close())
	})
}

func TestSlowOrFullVolumeIsNotReadOnly(t *testing.T) {
	onFaultyDisk(t, false, func(t *testing.T, c *faultyCentre) {
		c.disk.slow.Store(true)
		put(t, c.files, chunkstore.Index, "slow")
		c.disk.errno.Store(int32(syscall.ENOSPC))
		c.wantState(t, "ready", "")
	})
}
