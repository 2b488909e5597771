package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/throughput"
)

func TestReinspectionSaysWhichRateItNeeds(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Preservation = config.Preservation{Every: day, Hours: "22-23"} })
	oneByteASecond := func(letter string) string { return strings.Repeat(letter+"\n", 86_400/2) }
	c.RegisteredRecords(t, oneByteASecond("a"), oneByteASecond("b"), oneByteASecond("c"))
	night := func(n int, perRecord time.Duration) string {
		t.Helper()
		began := time.Now().Truncate(day).Add(time.Duration(n)*day + 14*time.Hour) // 22:00 in UTC+8
		read, done := context.WithCancel(t.Context())
		defer done()
		clock := func() time.Time {
			if read.Err() != nil {
				return began.Add(perRecord)
			}
			return began
		}
		_, err := c.Preservation.ReinspectRound(t.Context(), clock, func(context.Context, int) error { done(); return nil })
		fixture.Must(t, err)
		return fmt.Sprint(c.Preservation.SlowInspections())
	}
	night(3, time.Hour)
	if got, want := night(4, time.Hour), "covers 1 B a second over day and night, and needs 3 B"; !strings.Contains(got, want) {
		t.Errorf("with one of three records a night: %s; want %q", got, want)
	}
	if got := night(5, 0); got != "[]" {
		t.Errorf("after catching up: %s", got)
	}
}

func TestAuditSaysWhichRateItNeeds(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Config.AuditEvery = time.Nanosecond
	c.RegisteredRecords(t, "one\n")
	earlier := throughput.Open(c.Config, c.Log, "audit", time.Hour)
	earlier.Add(time.Now().Add(-48*time.Hour), 0, nil)
	earlier.Add(time.Now().Add(-48*time.Hour+time.Minute), 0, nil)
	round := func() string {
		t.Helper()
		c.RewireServices(t)
		fixture.Must(t, c.Offsite.AuditRound(t.Context(), time.Now(), []byte("seed")))
		return fmt.Sprint(c.Offsite.SlowAudits())
	}
	if got, want := round(), "cover 0.5 repositories a day, and need 8"; !strings.Contains(got, want) {
		t.Errorf("after a round longer than its period: %s; want %q", got, want)
	}
	c.Config.AuditEvery = time.Hour
	if got := round(); got != "[]" {
		t.Errorf("after a round within its period: %s", got)
	}
}
