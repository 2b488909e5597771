//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/logbook"
)

// TestFullDataDirectory fills the disk of one of two voters. Its officers sign in and are suspended meanwhile, and with room again it
// countersigns without a restart. It also starts on a full disk.
func TestFullDataDirectory(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Holders: []string{"330100"}},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246, Bare: true},
	})
	ctx, province, city := t.Context(), n.Centres[0], n.Centres[1]
	dir, deputy := city.Config.DataDir, n.Path("deputy")
	city.AddOfficer(t, "deputy", identity.Registrar, deputy)
	moveToVolumes(t, n, city)
	register := func(title string) *delivery {
		d := deliver(t, province, title)
		handIn(ctx, []*delivery{d}, 1).wait(t)
		d.number = awaitState(t, province, d.ID, "registered").GetNumbers()[0]
		return d
	}
	certified := func(d *delivery) {
		t.Helper()
		_, err := awaitCertificate(ctx, d)
		must(t, err)
	}
	certified(register("磁盘未满"))
	network.Until(t, time.Minute, "the reserve is filled", func(context.Context) error {
		info, err := os.Stat(city.Config.Path("reserve"))
		if err == nil && info.Size() < 4<<20 {
			err = fmt.Errorf("%d bytes", info.Size())
		}
		return err
	})

	resize(t, dir, 0)
	waiting := register("磁盘已满")
	signIn := func() error {
		return n.Alone(ctx, city.Password+"\n", nil, "account", "sign-in", "--credential", deputy, "--config", city.File)
	}
	signIns := 0
	for range 20 { // their entries take more than the rest of the log's last page
		onFullDisk(t, dir, func() {
			must(t, signIn())
			signIns++
		})
	}
	onFullDisk(t, dir, func() {
		must(t, n.CLI(ctx, nil, "account", "list", "--config", city.File), n.CLI(ctx, nil, "account", "suspend", "deputy", "--config", city.File))
		if signIn() == nil {
			t.Error("the suspended officer signs in")
		}
	})
	count := 0
	for _, e := range auditLog(t, city, city.ServerID()) {
		if e.Action == "dengbei.node.v1.Accounts/SignIn" && e.Outcome == logbook.Done && e.Actor == "deputy@"+city.ServerID() {
			count++
		}
	}
	if suspended := logged(t, city, "Accounts/Suspend", "deputy", logbook.Done); count != signIns+1 || !suspended {
		t.Errorf("the audit log has %d sign-ins, the suspension: %t; want %d and it", count, suspended, signIns+1)
	}

	city.Kill(t)
	resize(t, dir, 0)
	city.Launch(t)
	must(t, n.CLI(ctx, nil, "account", "list", "--config", city.File))
	resize(t, dir, 0)
	afterRestart := register("重启之后") // the state's new WAL has no space set aside

	resize(t, dir, volumeBytes)
	certified(waiting)
	certified(afterRestart)
	for _, c := range n.Centres {
		if texts := alarmsOf(t, c, "diverged", "rollback"); len(texts) > 0 {
			t.Errorf("%s takes a full disk for a changed log: %q", c.Code, texts)
		}
	}
}

// onFullDisk fills the volume at dir, runs step, and requires that the volume is still full. The node frees space when it drops an old
// file, and then the step is repeated.
func onFullDisk(t *testing.T, dir string, step func()) {
	t.Helper()
	probe := filepath.Join(dir, "probe")
	for range 5 {
		resize(t, dir, 0)
		step()
		err := os.WriteFile(probe, make([]byte, 128<<10), 0o600)
		must(t, os.RemoveAll(probe))
		if errors.Is(err, syscall.ENOSPC) {
			return
		}
		must(t, err)
	}
	t.Error("the disk is not full")
}

// TestStartWaitsForRoom starts a node without a reserve on a disk that is too full for one write after another. Given room, it serves.
func TestStartWaitsForRoom(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts a process: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267}})
	ctx, c := t.Context(), n.Centres[0]
	moveToVolumes(t, n, c, "state") // apart: opening the state frees space, more or less from run to run
	for _, step := range []struct {
		volume, removed, cause string
		free                   int64
	}{
		{volume: "state", cause: "the registry is waiting for free disk space"},
		{removed: "logbooks/configuration", cause: "logbooks/"},
		{removed: "catalogue.db", free: 64 << 10, cause: "open catalogue"},
	} {
		c.Stop(t)
		must(t, os.RemoveAll(c.Config.Path("reserve")), os.Truncate(c.LogFile(), 0))
		if step.removed != "" {
			must(t, os.Rename(c.Config.Path(step.removed), c.Config.Path(step.removed+".moved"))) // which frees no space
		}
		resize(t, c.Config.Path(step.volume), step.free)
		started := make(chan error, 1)
		go func() { started <- c.Serve(ctx) }()
		network.Until(t, time.Minute, "the node waits", func(context.Context) error {
			log, err := os.ReadFile(c.LogFile())
			for line := range strings.Lines(string(log)) {
				if strings.Contains(line, "wait") && strings.Contains(line, step.cause) {
					return nil
				}
			}
			return errors.Join(err, fmt.Errorf("no line names %q", step.cause))
		})
		resize(t, c.Config.Path(step.volume), volumeBytes)
		must(t, <-started)
	}
	d := deliver(t, c, "磁盘已清理")
	handIn(ctx, []*delivery{d}, 1).wait(t)
	awaitState(t, c, d.ID, "registered")
}

// moveToVolumes restarts a centre with its data directory on a volume that can be resized, and each of the folders apart on another.
// The reserve is left behind. It skips the test where nothing can be mounted.
func moveToVolumes(t *testing.T, n *network.Network, c *network.Centre, apart ...string) {
	t.Helper()
	dir := c.Config.DataDir
	c.Stop(t)
	must(t, os.Rename(dir, n.Path("kept")))
	if err := mountVolume(t, dir); err != nil {
		must(t, os.RemoveAll(dir), os.Rename(n.Path("kept"), dir))
		c.Start(t)
		t.Skip(err)
	}
	for _, name := range apart {
		must(t, mountVolume(t, c.Config.Path(name)))
	}
	must(t, os.CopyFS(dir, os.DirFS(n.Path("kept"))), os.Remove(c.Config.Path("reserve")))
	private(t, dir)
	c.Start(t)
	t.Cleanup(func() { c.Stop(t) }) // before its volumes go
}
