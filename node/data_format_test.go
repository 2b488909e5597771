package node

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
)

func TestTheStartGoesByTheFormatOfTheDirectory(t *testing.T) {
	t.Parallel()
	cfg := newLiveCentre(t, "330000").cfg
	start := func() error {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		return Run(ctx, cfg, slog.New(slog.DiscardHandler), func(Addresses) { cancel() })
	}
	written := func() map[string]time.Time {
		all := map[string]time.Time{}
		fixture.Must(t, datadir.Walk(cfg.DataDir, func(file string, _ datadir.Declaration) error {
			info, err := os.Stat(cfg.Path(file))
			if err == nil {
				all[file] = info.ModTime()
			}
			return err
		}))
		return all
	}

	fixture.Must(t, errorOf(Found(cfg, FoundOptions{Name: "test"})))
	stale := cfg.Path("orders", "guard-wanted")
	fixture.Must(t, datadir.WriteFile(stale, nil))
	fixture.Must(t, start())
	if format, err := datadir.LoadFormat(cfg); format != datadir.NewestFormat {
		t.Errorf("the format after the first start is %d, %v", format, err)
	}
	if _, err := os.Stat(stale); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file of release 0.6 is still there: %v", err)
	}

	fixture.Must(t, datadir.SaveFormat(cfg, datadir.NewestFormat+1))
	before := written()
	for way, err := range map[string]error{
		"start":           start(),
		"export":          ExportStopped(cfg, func(*nodepb.ExportReply) error { return nil }),
		"import":          errorOf(ImportSnapshot(t.Context(), cfg, t.TempDir(), "")),
		"found":           errorOf(Found(cfg, FoundOptions{Name: "test"})),
		"take the CA":     TakeCA(cfg, t.TempDir()),
		"begin a move":    BeginMove(cfg),
		"finish the move": FinishMove(cfg),
	} {
		if !errors.Is(err, ErrNewerFormat) || !strings.Contains(err.Error(), "更新的版本") || !strings.Contains(err.Error(), "a later release") {
			t.Errorf("%s: %v; want ErrNewerFormat in both languages", way, err)
		}
	}
	if !maps.Equal(written(), before) {
		t.Error("a file of the newer directory was written")
	}
}
