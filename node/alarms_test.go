package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/notify"
	"dengbei/node/status/alarm"
)

func (n *Node) incidentTexts() []string { return fixture.AlarmTexts(&n.alarms) }

func TestABackupThatIsUnknownIsNotNone(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "told")
	c := newTestCentre(t)
	told := notify.Open(config.Notifications{Rules: []config.Rule{{Name: "duty", File: file, Language: "en"}}}, file+".json", c.log)
	ended, cancel := context.WithCancel(t.Context())
	cancel() // so the catalogue does not answer
	for _, ctx := range []context.Context{t.Context(), ended} {
		told.Test(t.Context(), c.facts(ctx))
	}
	text, err := os.ReadFile(file)
	if !regexp.MustCompile(`backup: none.*\n+.*backup: unknown.*"dates_unknown":true`).Match(text) {
		t.Errorf("%s, %v; want none at first, and then that it is unknown", text, err)
	}
}

func TestOnlyARunThatWasCutOffRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i, run := range []struct{ alarmed, inOrder bool }{{false, true}, {false, false}, {true, false}, {true, true}, {false, true}} {
		n := newNode(config.Config{DataDir: dir}, slog.New(slog.DiscardHandler))
		var stop func() error
		err := n.markRunning(func(f func() error) { stop = f })
		if err == nil && run.inOrder {
			err = stop()
		}
		if got := n.alarms.Incidents(); err != nil || (len(got) == 1 && got[0].Kind == alarm.Interrupted) != run.alarmed {
			t.Errorf("run %d: %v, %v; want an alarm: %t", i, got, err, run.alarmed)
		}
	}
}
