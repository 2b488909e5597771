package cluster

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func TestClockIsJudgedByTheOthers(t *testing.T) {
	const hour = time.Hour
	for _, tt := range []struct {
		name   string
		others []time.Duration
		fit    bool
	}{
		{"alone", nil, true},
		{"all agree", []time.Duration{time.Second, -time.Minute}, true},
		{"another one is wrong", []time.Duration{0, hour}, true},
		{"another one is behind", []time.Duration{-hour, 0}, true},
		{"an hour ahead of both", []time.Duration{-hour, -hour}, false},
		{"an hour behind both", []time.Duration{hour, hour}, false},
		{"one answers, and this is ahead of it", []time.Duration{-hour}, false},
		{"one answers, and this is behind it", []time.Duration{hour}, true},
		{"two of five are behind", []time.Duration{-hour, -hour, 0, 0}, true},
		{"three of five are behind", []time.Duration{-hour, -hour, -hour, 0}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if err := JudgeClock(tt.others); (err == nil) != tt.fit || err != nil && !errors.Is(err, rpc.ErrNoLeader) {
				t.Errorf("judge(%v) = %v; want fit %t", tt.others, err, tt.fit)
			}
		})
	}
}

// A leader with a wrong clock is unfit from its first moment on, and leaves.
func TestWrongClockProposesNothing(t *testing.T) {
	asked, left, alarms, term := 0, 0, 0, uint64(7)
	var others []time.Duration
	judged := &clock{
		term:   func() uint64 { return term },
		others: func(context.Context) []time.Duration { asked++; return others },
		leave:  func(context.Context) error { left++; return nil },
		alarm:  func(*message.Message, error) { alarms++ }, log: slog.New(slog.DiscardHandler),
	}
	twice := func(want error) {
		t.Helper()
		for range 2 {
			if err := judged.Fit(t.Context()); !errors.Is(err, want) {
				t.Errorf("Fit = %v; want %v", err, want)
			}
		}
	}
	twice(nil)
	if asked != 1 || left != 0 {
		t.Errorf("the others were asked %d times, and leadership was left %d times; want once a term, and never", asked, left)
	}
	judged.wall = judged.wall.Add(-2 * time.Hour) // as if the clock had been put forward since
	twice(nil)
	if asked != 2 {
		t.Errorf("after the clock was set the others were asked %d times; want once more", asked-1)
	}
	term, others = 8, []time.Duration{-time.Hour, -time.Hour}
	twice(rpc.ErrNoLeader)
	if left != 1 || alarms != 1 {
		t.Errorf("leadership was left %d times, with %d alarms; want once, and one", left, alarms)
	}
}

func TestClockOffset(t *testing.T) {
	for name, c := range map[string]struct{ other, answered, want time.Duration }{
		"ahead":                        {time.Hour, time.Second, time.Hour - time.Second},
		"behind":                       {-time.Hour, time.Second, -time.Hour},
		"suspended before the reading": {time.Hour, time.Hour, 0},
		"suspended after the reading":  {0, time.Hour, 0},
		"corrected meanwhile":          {-time.Hour, -time.Hour, 0},
	} {
		asked := time.Unix(2e9, 0)
		if got := clockOffset(asked.Add(c.other), asked, asked.Add(c.answered)); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
