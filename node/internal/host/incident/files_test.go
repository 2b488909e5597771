package incident

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"dengbei/node/status/alarm"
)

func TestManyDamagedFilesAreOneAlarm(t *testing.T) {
	var board alarm.Board
	r, now, serial := NewReporter(slog.New(slog.DiscardHandler), &board), time.Now(), 0
	damage := func(files int, kind alarm.Kind, cause alarm.Cause) {
		for range files {
			serial++
			r.raiseFile(kind, cause, fmt.Sprint(serial), fmt.Errorf("%d is damaged", serial), now)
			r.raiseFile(kind, cause, fmt.Sprint(serial), fmt.Errorf("%d is fetched", serial), now)
		}
	}
	want := func(counts string) {
		t.Helper()
		got := map[string]int{}
		for _, a := range board.Incidents() {
			got[fmt.Sprintf("%s/%s", a.Kind, a.Cause)]++
		}
		if fmt.Sprint(got) != "map["+counts+"]" {
			t.Fatalf("alarms: %v; want %s", got, counts)
		}
	}

	damage(1, alarm.Healed, "")
	now = now.Add(damageWindow)
	damage(manyFiles-1, alarm.Healed, alarm.Refetched)
	want("healed/:2 healed/refetched:18")
	damage(1, alarm.Healed, alarm.Refetched)
	want("healed/:2 mass-damage/refetched:1")

	r = NewReporter(r.log, &board) // a restart
	damage(100, alarm.Damaged, "")
	want("damaged/:1 healed/:2 mass-damage/:1")

	for _, a := range board.Incidents() {
		board.Acknowledge(a.ID())
	}
	damage(1, alarm.Healed, "")
	want("healed/:2")
}
