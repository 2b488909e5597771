package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/trust/replica"
	"dengbei/registry"
)

// damagedCentre returns a stopped centre with one record and a flipped bit in a table of its state. Its snapshot is older than the record.
func damagedCentre(t *testing.T) (cfg config.Config, number, table string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	t.Run("setup", func(t *testing.T) {
		c := newTestCentre(t, func(c *config.Config) { c.DataDir, c.Timing = dir, "lan" })
		if err := c.raft.Snapshot(); err != nil {
			t.Fatal(err)
		}
		id := c.Accepted(t, "one")
		c.Register(t)
		cfg, number = c.cfg, c.State(t, id).Numbers[0]
	})
	for _, e := range []*config.Endpoint{&cfg.Peer, &cfg.Gossip, &cfg.Web} {
		e.Listen = "127.0.0.1:0"
	}
	fsm, err := registry.NewFSM(cfg.Path("state"), registry.Options{}) // which turns the WAL into a table
	if err != nil {
		t.Fatal(err)
	}
	err = fsm.Close()
	tables, _ := filepath.Glob(cfg.Path("state", "state-*", "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("tables %v, %v", tables, err)
	}
	flipAt(t, tables[0], 100)
	return cfg, number, tables[0]
}

func flipAt(t *testing.T, path string, offset int) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err == nil {
		b[offset] ^= 1
		err = os.WriteFile(path, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestDamagedStateIsRebuilt(t *testing.T) {
	t.Parallel()
	cfg, number, table := damagedCentre(t)
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, cfg, slog.New(slog.DiscardHandler), nil) }()
	for alarms := ""; !strings.Contains(alarms, filepath.Base(table)); {
		select {
		case err := <-ended:
			t.Fatalf("Run = %v, with the alarms %s; want it running, with the table named", err, alarms)
		case <-time.After(20 * time.Millisecond):
		}
		b, _ := os.ReadFile(cfg.Path("alarms.json")) // not there at first
		alarms = string(b)
	}
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(strings.Replace(table, cfg.Path("state"), cfg.Path(replica.AsideDir), 1)); err != nil {
		t.Errorf("the damaged table was not kept: %v", err)
	}
	if _, err := startTestCentre(t, cfg).ledger.State().RecordByNumber(number); err != nil {
		t.Errorf("record %s after the rebuild: %v", number, err)
	}
}

func TestStateThatCannotBeRebuiltStays(t *testing.T) {
	t.Parallel()
	cfg, _, table := damagedCentre(t)
	snapshots, _ := filepath.Glob(cfg.Path("raft", "snapshots", "*", "state.bin"))
	if len(snapshots) != 1 {
		t.Fatalf("snapshots %v; want one", snapshots)
	}
	flipAt(t, snapshots[0], 100)
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	err := Run(ctx, cfg, slog.New(slog.DiscardHandler), nil)
	if !errors.Is(err, registry.ErrCorrupt) {
		t.Fatalf("Run = %v; want ErrCorrupt", err)
	}
	for _, want := range []string{table, snapshots[0], replica.Remedy} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("Run = %v; want it to say %q", err, want)
		}
	}
	if _, err := os.Stat(table); err != nil {
		t.Errorf("the only state was moved: %v", err)
	}
}
