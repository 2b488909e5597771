package replica

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/links"
	"dengbei/registry/registrypb"
)

func TestSnapshotWithoutRoomIsAnAlarm(t *testing.T) {
	c, now := &CatchUp{Dir: t.TempDir()}, time.Now()
	err := c.Room(1 << 60)
	if found := c.Alarms(now); err == nil || len(found) != 1 || !strings.Contains(found[0].Error(), c.Dir) {
		t.Errorf("Room = %v, alarms %v; want the directory named", err, found)
	}
	if found := c.Alarms(time.Now().Add(refusalLasts)); len(found) > 0 {
		t.Errorf("alarms when no leader asks any more: %v", found)
	}
	if err := c.Room(1); err != nil || len(c.Alarms(now)) > 0 {
		t.Errorf("Room(1) = %v, alarms %v; want none", err, c.Alarms(now))
	}
}

func TestSnapshotFollowsTheCalendar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // begins at 8:00 in UTC+8
		l, err := links.Open(filepath.Join(t.TempDir(), "paused.json"), []config.Link{
			{Centre: "330100", Hours: "8-18", Closed: true}, {Centre: "330200", Closed: true}, {BytesPerSecond: 1e6},
		})
		if err == nil {
			err = l.Pause(links.Pause{Centre: "330300"})
		}
		if err != nil {
			t.Fatal(err)
		}
		c := &CatchUp{Links: l}
		if err := c.Pace(t.Context(), "330100-1", true, 1); err == nil || len(c.Alarms(time.Now())) != 1 {
			t.Errorf("Pace in closed hours = %v, alarms %v; want both", err, c.Alarms(time.Now()))
		}
		time.Sleep(10 * time.Hour)
		for id, link := range map[string]string{"330100-1": "open again", "330200-2": "never open", "330300-3": "paused"} {
			began := time.Now()
			if err := c.Pace(t.Context(), id, false, 100e6); err != nil || time.Since(began) < 90*time.Second {
				t.Errorf("100 MB on a link that is %s: %v after %s; want about 100 s", link, err, time.Since(began))
			}
		}
	})
}

func TestOnlyALateReplacementRecovers(t *testing.T) {
	all := []*registrypb.Member{{Code: "330102", Serial: 1}, {Code: "330102", Serial: 2}, {Code: "330105", Serial: 3}}
	at := time.UnixMilli(0)
	got := [3]bool{replacesLately(all[1], all, at), replacesLately(all[2], all, at), replacesLately(all[1], all, at.Add(recoveryLasts))}
	if got != [3]bool{true, false, false} {
		t.Errorf("a replacement, a new centre and an old replacement recover: %v; want the first alone", got)
	}
}
