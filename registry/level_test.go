package registry

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"dengbei/registry/registrypb"
)

// While one centre runs an older build, nothing gets into the log that it could not read.
func TestOldestBuildHoldsNewCommandsUp(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.done(cmd(started, &registrypb.ReportLevel{Code: shangcheng, Serial: 2, Level: 1}), cmd(started, &registrypb.ReportLevel{Code: wenzhou, Serial: 3, Level: 1}))
	promotion := func() *registrypb.Command { return cmd(started, testVote(l.member(wenzhou))) }
	held := func(want ...string) {
		t.Helper()
		err := l.s.Admit(promotion())
		if !errors.Is(err, ErrLevel) {
			t.Fatalf("Admit = %v; want ErrLevel", err)
		}
		for _, m := range []string{"330100-1", "330102-2", "330300-3"} {
			if named := strings.Contains(err.Error(), m); named != strings.Contains(strings.Join(want, " "), m) {
				t.Errorf("%q names %s: %t; want it to name %v", err, m, named, want)
			}
		}
	}
	held("330100-1", "330102-2", "330300-3") // the first has not said anything
	l.done(cmd(started, &registrypb.ReportLevel{Code: hangzhou, Serial: 1, Level: 2}), cmd(started, &registrypb.ReportLevel{Code: wenzhou, Serial: 3, Level: 3}))
	held("330102-2")
	if err := l.s.Admit(cmd(started, testRegistrant(shangcheng+"/x"))); err != nil {
		t.Errorf("what every build reads is refused: %v", err)
	}
	l.done(cmd(started, &registrypb.ReportLevel{Code: shangcheng, Serial: 2, Level: 2}))
	if err := l.s.Admit(promotion()); err != nil {
		t.Fatalf("Admit = %v after every centre was upgraded", err)
	}
	if n := must(l.s.Network())(t); n.GetLevel() > 1 {
		t.Errorf("the log is of level %d before it holds such a command", n.GetLevel())
	}
	l.done(promotion())
	if n := must(l.s.Network())(t); n.GetLevel() != 2 {
		t.Errorf("the log is of level %d; want 2", n.GetLevel())
	}
}

// A build that cannot read the log says so before it runs, whether its state or only the entries after it are newer.
func TestOlderBuildDoesNotStart(t *testing.T) {
	disk := vfs.NewMem()
	open := func(level uint32) (*State, error) {
		return openOn(disk, "state", Options{CacheBytes: 1 << 20, Level: level})
	}
	s := must(open(1))(t)
	l := &log{t, s}
	l.done(testNetwork()...)
	entry := must(EncodeEntry(cmd(started, testVote(l.member(wenzhou)))))(t)
	if err := s.Readable(entry); !errors.Is(err, ErrUnknownKind) || !strings.Contains(err.Error(), "upgrade this node") {
		t.Errorf("Readable = %v; want ErrUnknownKind and what to do", err)
	}
	if err := s.Readable([]byte("no entry")); err != nil {
		t.Errorf("Readable of what Apply refuses = %v", err)
	}
	func() {
		defer func() {
			if recover() == nil {
				t.Error("Apply went on")
			}
		}()
		s.Apply([]LogEntry{{Index: s.Applied() + 1, Data: entry}})
	}()
	s.gate = newGate() // the panic left a reader inside
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	s = must(open(0))(t)
	if err := s.Readable(entry); err != nil {
		t.Errorf("Readable = %v by the newer build", err)
	}
	s.Apply([]LogEntry{{Index: s.Applied() + 1, Data: entry}})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err := open(1); !errors.Is(err, ErrUnknownKind) {
		t.Errorf("Open = %v, %v; want ErrUnknownKind", s, err)
	}
}

func (l *log) reportLevel(level uint32, codes ...string) {
	for _, code := range codes {
		l.done(cmd(started, &registrypb.ReportLevel{Code: code, Serial: l.member(code).GetSerial(), Level: level}))
	}
}

func TestRaisingCommandOnlyRaisesTheLog(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.reportLevel(5, hangzhou, shangcheng, wenzhou)
	c := RaisingCommand()
	if older := must(l.s.HeldUpBy(c))(t); len(older) != 3 {
		t.Fatalf("a command of level %d waits for %d members; want all 3", MinLevel, len(older))
	}

	c.AtMillis = l.s.NowMillis()
	result := l.s.Apply([]LogEntry{{Index: l.s.Applied() + 1, Data: must(EncodeEntry(c))(t)}})[0][0]
	if level := must(l.s.Network())(t).GetLevel(); result.Reject == RejectNone || level != MinLevel {
		t.Errorf("result %v, level %d; want a refusal and level %d", result, level, MinLevel)
	}
	if err := l.s.AdmitLevel(c); err != nil {
		t.Errorf("after the raise it still waits: %v", err)
	}
}
