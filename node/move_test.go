package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
)

func TestOnlyOneDirectoryStartsAfterAMove(t *testing.T) {
	t.Parallel()
	old := stoppedCentre(t, func(t *testing.T, c *testCentre) {
		if err := BeginMove(c.cfg); !errors.Is(err, ErrRunning) {
			t.Errorf("BeginMove of a running node = %v; want ErrRunning", err)
		}
	})
	moved := old
	moved.DataDir = filepath.Join(t.TempDir(), "data")

	start := func(cfg config.Config) error {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		return Run(ctx, cfg, slog.New(slog.DiscardHandler), func(Addresses) { cancel() })
	}
	export := func(cfg config.Config) error {
		return ExportStopped(cfg, func(*nodepb.ExportReply) error { return nil })
	}
	copyTo := func(cfg config.Config) error {
		servicetest.CopyPrivate(t, cfg.DataDir, old.DataDir)
		return nil
	}
	lose := func(cfg config.Config) error { return os.Remove(cfg.Path("keys", "sealing.key")) }
	cut := func(cfg config.Config) error { return os.Truncate(cfg.Path("keys", "sealing.key"), 10) }
	copyAgain := func(cfg config.Config) error { return errors.Join(os.RemoveAll(cfg.DataDir), copyTo(cfg)) }
	damage := func(cfg config.Config) error { return os.WriteFile(datadir.Move.Path(cfg), []byte("{"), 0o600) }

	for _, step := range []struct {
		name    string
		do      func(config.Config) error
		in      config.Config
		refusal string
	}{
		{"finish without a mark", FinishMove, old, "not marked"},
		{"mark", BeginMove, old, ""},
		{"cancel", CancelMove, old, ""},
		{"use the old directory again", export, old, ""},
		{"mark again", BeginMove, old, ""},
		{"copy", copyTo, moved, ""},
		{"start the unfinished copy", start, moved, "--finish"},
		{"finish in the old directory", FinishMove, old, "is the old directory"},
		{"cancel in the copy", CancelMove, moved, "is a copy"},
		{"cut a file of the copy", cut, moved, ""},
		{"finish with a short file", FinishMove, moved, "incomplete"},
		{"lose that file", lose, moved, ""},
		{"finish without it", FinishMove, moved, "incomplete"},
		{"copy again", copyAgain, moved, ""},
		{"forget --finish in the copy", BeginMove, moved, ""},
		{"finish", FinishMove, moved, ""},
		{"use the copy", export, moved, ""},
		{"start the old directory", start, old, "不能启动"},
		{"use the old directory while it is stopped", export, old, "does not start"},
		{"damage the mark", damage, old, ""},
		{"start with a damaged mark", start, old, "does not start"},
		{"finish with a damaged mark", FinishMove, old, "is damaged"},
		{"cancel with a damaged mark", CancelMove, old, ""},
	} {
		err := step.do(step.in)
		if step.refusal == "" && err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if step.refusal != "" && (!errors.Is(err, ErrMove) || !strings.Contains(err.Error(), step.refusal)) {
			t.Fatalf("%s: %v; want a refusal that says %q", step.name, err, step.refusal)
		}
	}
}
