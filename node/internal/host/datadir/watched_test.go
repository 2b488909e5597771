package datadir

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/host/incident"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

func TestDamageToAWatchedFileRaisesAnAlarmAndOpensNothing(t *testing.T) {
	type gate struct{ Closed bool }
	board := &alarm.Board{}
	unknown := errors.New("not known yet")
	f := WatchedFile[gate]{
		Path: filepath.Join(t.TempDir(), "gate.json"), Incidents: incident.NewReporter(slog.New(slog.DiscardHandler), board),
		Effect: message.New("store.scans_paused"), Instead: func() (gate, error) { return gate{Closed: true}, unknown },
	}
	if got, err := f.Load(); err != nil || got.Closed || len(board.With(nil, time.Now())) > 0 {
		t.Fatalf("without a file: %v, %v; want the zero value and no alarm", got, err)
	}

	if err := os.WriteFile(f.Path, []byte(`{"Closed":tr`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Load(); !errors.Is(err, unknown) || IsSound(f.Path) {
		t.Errorf("while nothing can take its place: %v; want an error, and the file still damaged", err)
	}

	unknown = nil
	if got, err := f.Load(); err != nil || !got.Closed || !IsSound(f.Path) {
		t.Errorf("after damage: %v, %v; want it closed, also on disk", got, err)
	}
	if alarms := board.With(nil, time.Now()); len(alarms) != 1 || !strings.Contains(alarms[0].Text, "gate.json") {
		t.Errorf("alarms %v; want one that names the file", alarms)
	}
}
