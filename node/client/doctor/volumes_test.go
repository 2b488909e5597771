package doctor

import (
	"strings"
	"testing"
	"time"

	"dengbei/node/nodepb"
)

func TestVolumeThatFillsSoonNeedsALook(t *testing.T) {
	now := time.Now()
	for days, want := range map[int]Verdict{30: Look, 400: Good} {
		var e examination
		fullAt := now.AddDate(0, 0, days)
		e.volumes([]*nodepb.Volume{{Name: "disk2", State: "ready", FreeBytes: 3 << 30, FullAtMillis: fullAt.UnixMilli()}}, now)
		if f := e.findings[0]; f.Verdict != want || !strings.Contains(f.Text, "3.0 GiB") || !strings.Contains(f.Text, fullAt.Format(time.DateOnly)) {
			t.Errorf("full in %d days: %+v; want %s, with the free space and the date", days, f, want)
		}
	}
}

func TestReadOnlyVolumeIsBad(t *testing.T) {
	var e examination
	e.volumes([]*nodepb.Volume{{Name: "disk2", State: "read-only", Problem: "read-only file system"}}, time.Now())
	if f := e.findings[0]; f.Verdict != Bad || f.Detail != "read-only file system" {
		t.Errorf("finding %+v; want it bad, with the cause", f)
	}
}
