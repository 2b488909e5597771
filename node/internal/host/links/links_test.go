package links

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/replication"
)

func TestPausesOutliveARestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "paused.json")
	open := func() *Links {
		t.Helper()
		l, err := Open(path, nil)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := open()
	for _, centre := range []string{"330200", "330100", "330200"} {
		if err := l.Pause(Pause{Centre: centre, Since: time.Unix(1_790_000_000, 0), By: "330102/operator"}); err != nil {
			t.Fatal(err)
		}
	}
	if l = open(); len(l.Pauses()) != 2 || l.Pauses()[0].Centre != "330100" {
		t.Fatalf("after a restart there are %+v", l.Pauses())
	}
	if err := l.Wait(t.Context(), In, "330200", 0); !errors.Is(err, replication.ErrPaused) {
		t.Errorf("Wait for a paused centre = %v; want %v", err, replication.ErrPaused)
	}
	if err := l.Wait(t.Context(), In, "330300", 1<<40); err != nil {
		t.Errorf("Wait for another = %v", err)
	}
	if err := errors.Join(l.Resume("330200"), l.Resume("330200")); err != nil {
		t.Fatal(err)
	}
	if l = open(); len(l.Pauses()) != 1 || l.Wait(t.Context(), Out, "330200", 0) != nil {
		t.Errorf("after it was resumed there are %+v", l.Pauses())
	}
	if err := os.WriteFile(path, []byte("[{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, nil); err == nil {
		t.Error("a torn file is taken for no pause at all")
	}
}

func TestCalendar(t *testing.T) {
	l, err := Open(filepath.Join(t.TempDir(), "paused.json"), []config.Link{
		{Hours: "8-18", BytesPerSecond: 1 << 20}, {Centre: "330200", Hours: "9-10", Closed: true}, {Centre: "330200", BytesPerSecond: 1 << 16},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, centre string
		hour         int // in UTC+8
		limits       int
		paused       bool
	}{
		{"by day all lines together, and one by itself", "330200", 12, 2, false},
		{"another line by day", "330100", 12, 1, false},
		{"the first rule that fits", "330200", 9, 0, true},
		{"by night the one line", "330200", 20, 1, false},
		{"another line by night", "330100", 20, 0, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			limits, err := l.limits(Out, tt.centre, time.Date(2026, 12, 24, tt.hour-8, 0, 0, 0, time.UTC))
			if len(limits) != tt.limits || errors.Is(err, replication.ErrPaused) != tt.paused {
				t.Errorf("%d limits, %v; want %d, paused %t", len(limits), err, tt.limits, tt.paused)
			}
		})
	}
}
