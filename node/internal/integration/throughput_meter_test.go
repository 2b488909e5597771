package integration

import (
	"log/slog"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/throughput"
)

func TestMeterCountsDowntimeAcrossRestarts(t *testing.T) {
	cfg, now := config.Config{DataDir: t.TempDir()}, time.Unix(1_800_000_000, 0)
	open := func() *throughput.Meter {
		return throughput.Open(cfg, slog.New(slog.DiscardHandler), "scrub", 240*time.Hour)
	}
	add := func(after time.Duration, done uint64) {
		now = now.Add(after)
		open().Add(now, done, func() (uint64, error) { return 240 * 3600 * 10, nil })
	}
	want := func(when string, rates throughput.Rates, slow bool) {
		t.Helper()
		if got, tooSlow := open().TooSlow(); got != rates || tooSlow != slow {
			t.Errorf("%s: TooSlow = %+v, %t; want %+v, %t", when, got, tooSlow, rates, slow)
		}
	}
	m := open()
	m.Add(now, 1, nil)
	m.Add(now.Add(8*time.Hour), 8*3600*15, nil)
	want("within the first tenth", throughput.Rates{}, false)
	add(24*time.Hour, 0)
	want("fast, but off at night", throughput.Rates{Achieved: 5, Needed: 10}, true)
	add(24*time.Hour, 24*3600*15)
	want("on at night too", throughput.Rates{Achieved: 15, Needed: 10}, false)
	add(24*time.Hour, 0)
	want("stalled", throughput.Rates{Needed: 10}, true)
	open().Idle()
	add(1000*time.Hour, 1)
	want("after a time without work", throughput.Rates{}, false)
}
