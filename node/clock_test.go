package node

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"dengbei/node/alarm"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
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
			if err := judge(tt.others); (err == nil) != tt.fit || err != nil && !errors.Is(err, rpc.ErrNoLeader) {
				t.Errorf("judge(%v) = %v; want fit %t", tt.others, err, tt.fit)
			}
		})
	}
}

// A leader with a wrong clock proposes nothing from its first moment on, and leaves.
func TestWrongClockProposesNothing(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	asked, left, term := 0, 0, uint64(7)
	var others []time.Duration
	judged := &clock{
		term:   func() uint64 { return term },
		others: func(context.Context) []time.Duration { asked++; return others },
		leave:  func(context.Context) error { left++; return nil },
		alarm:  c.incidents.For(alarm.Clock), log: slog.New(slog.DiscardHandler),
	}
	c.ledger.fit = judged.Fit
	c.newUnitKey(t)
	c.newUnitKey(t)
	if asked != 1 || left != 0 {
		t.Errorf("the others were asked %d times, and leadership was left %d times; want once a term, and never", asked, left)
	}
	judged.mu.Lock()
	judged.wall = judged.wall.Add(-2 * time.Hour) // as if the clock had been put forward since
	judged.mu.Unlock()
	c.newUnitKey(t)
	c.newUnitKey(t)
	if asked != 2 {
		t.Errorf("after the clock was set the others were asked %d times; want once more", asked-1)
	}
	term, others = 8, []time.Duration{-time.Hour, -time.Hour}
	before := c.ledger.state().Applied()
	for range 2 {
		if _, err := c.ledger.ProposeOne(t.Context(), nil); !errors.Is(err, rpc.ErrNoLeader) {
			t.Errorf("a proposal of a leader with a wrong clock: %v; want ErrNoLeader", err)
		}
	}
	if now := c.ledger.state().Applied(); now != before || left != 1 || len(c.incidentTexts()) != 1 {
		t.Errorf("%d entries came, leadership was left %d times, alarms %q; want none, once, one", now-before, left, c.incidentTexts())
	}
}

// A voter that leads could date an entry into the year 9999, or write what no node can read: registry time would stand there for good, and
// every node stop. The other voters let neither in.
func TestVotersKeepHarmfulEntriesOut(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	entry := func(change func(*registrypb.Command)) []byte {
		t.Helper()
		command := noteKeys()
		command.AtMillis = time.Now().UnixMilli()
		change(command)
		b, err := registry.EncodeEntry(command)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	ahead := func(by time.Duration) []byte {
		return entry(func(c *registrypb.Command) { c.AtMillis += by.Milliseconds() })
	}
	newer := entry(func(c *registrypb.Command) {
		c.ProtoReflect().SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 999, protowire.VarintType), 1))
	})
	for _, tt := range []struct {
		name string
		give []byte
		want error
	}{
		{"of now", ahead(0), nil},
		{"of a clock that is a little ahead", ahead(clockTolerance), nil},
		{"of the day before", ahead(-24 * time.Hour), nil},
		{"of tomorrow", ahead(24 * time.Hour), registry.ErrFuture},
		{"of a later build", newer, registry.ErrUnknownKind},
	} {
		if err := c.Node.accept(tt.give); !errors.Is(err, tt.want) {
			t.Errorf("entry %s: accept = %v; want %v", tt.name, err, tt.want)
		}
	}
	if all := c.incidentTexts(); len(all) != 2 {
		t.Errorf("alarms %q; want one for each refusal", all)
	}
}
