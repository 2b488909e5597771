package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/client/doctor"
	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
)

// startOnce does what `dengbei start` does, and stops as soon as the node or the set-up pages serve.
func startOnce(t *testing.T, dir string) (offersSetup bool, err error) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	log := slog.New(slog.DiscardHandler)

	centre, err := Prepare(ctx, StartOptions{Dir: dir, Listen: "127.0.0.1:0"}, log, func(SetupAccess) {
		offersSetup = true
		stop()
	})
	if err != nil {
		return offersSetup, err
	}
	return false, centre.Run(ctx, log, func(Addresses) { stop() })
}

func TestUnmountedDataDisk(t *testing.T) {
	t.Setenv("CACHE_DIRECTORY", t.TempDir())
	dir, ports := t.TempDir(), newLiveCentre(t, "330000").cfg
	unmount := fixture.MountDisk(t, dir)

	file := filepath.Join(dir, "node.yaml")
	text := fmt.Sprintf("{data_dir: ., centre: '330000', peer: {listen: %q}, gossip: {listen: %q}, web: {listen: %q}}",
		ports.Peer.Listen, ports.Gossip.Listen, ports.Web.Listen)
	fixture.Must(t, os.WriteFile(file, []byte(text), 0o600))
	cfg, err := config.Load(file)
	fixture.Must(t, err)
	_, err = Found(cfg, FoundOptions{Name: "test"})
	fixture.Must(t, err)
	_, err = startOnce(t, dir)
	fixture.Must(t, err)

	unmount()
	said := map[string]error{"run": Run(t.Context(), cfg, slog.New(slog.DiscardHandler), nil)}
	said["doctor"] = errors.New(fmt.Sprint(doctor.Examine(t.Context(), cfg)))
	_, said["start"] = startOnce(t, dir)
	_, said["new token"] = NewSetupToken(dir)
	_, said["load"] = config.Load(file)
	_, said["found"] = Found(cfg, FoundOptions{Name: "test"})
	_, said["stopped"] = openStopped(cfg)
	for way, err := range said {
		if text := fmt.Sprint(err); !strings.Contains(text, "disk is not mounted") || strings.Contains(text, "network init") {
			t.Errorf("%s: %s", way, text)
		}
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("the mount point holds %v, %v", left, err)
	}

	fixture.MountDisk(t, dir)
	if offersSetup, err := startOnce(t, dir); !offersSetup {
		t.Errorf("a new disk gives no way to recover: %v", err)
	}
}

func TestDiskWithoutInodesIsFull(t *testing.T) {
	t.Parallel()
	c := newLiveCentre(t, "330000")
	fixture.MountDisk(t, c.cfg.DataDir)
	_, err := Found(c.cfg, FoundOptions{Name: "test"})
	fixture.Must(t, err)
	c.start()
	await(t, "the founding", func() bool { return c.network() != nil })

	wantFull := func(full bool) {
		t.Helper()
		for _, said := range []string{fmt.Sprint(c.node().allAlarms(time.Now())), fmt.Sprint(doctor.Examine(t.Context(), c.cfg))} {
			if strings.Contains(said, "run out of inodes") != full {
				t.Errorf("full is %t, and the node says %s", full, said)
			}
		}
		if free, err := c.node().freeBytes(); err != nil || (free == 0) != full {
			t.Errorf("full is %t, and submissions may take %d bytes: %v", full, free, err)
		}
	}
	free := fixture.UseUpInodes(t, c.cfg.DataDir)
	wantFull(true)
	free()
	wantFull(false)
}

func TestOverwrittenKeysWarnOfABreakIn(t *testing.T) {
	t.Parallel()
	cfg := newLiveCentre(t, "330000").cfg
	_, err := Found(cfg, FoundOptions{Name: "test"})
	fixture.Must(t, err)

	// A start reads them in the opposite order, so each is the first damage that it meets.
	for _, file := range []string{cfg.Path("credentials", "node.key"), cfg.Path("keys", "sealing.key"), datadir.NetworkPath(cfg)} {
		fixture.Must(t, os.WriteFile(file, []byte("encrypted"), 0o600))
		said := fmt.Sprint(Run(t.Context(), cfg, slog.New(slog.DiscardHandler), nil))
		if !strings.Contains(said, "break-in") || !strings.Contains(said, filepath.Base(file)) {
			t.Errorf("%s: %s", file, said)
		}
	}
}
