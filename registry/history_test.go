package registry

import (
	"fmt"
	"strings"
	"testing"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

var auditedRepository = RepositoryID(shangcheng, "standard", 1)

// testAudit is a pass of the repository up to a manifest.
func testAudit(at int64, manifest uint64) *registrypb.Command {
	return cmd(at, &registrypb.PutPasses{Centre: shangcheng, Passes: []*registrypb.Pass{
		{Kind: string(life.Audited), AtMillis: at, Repository: auditedRepository, ManifestSequence: manifest},
	}})
}

// wantAudits compares the audits in a record's history, which it reads line by line. Times are days after the start.
func wantAudits(t *testing.T, s *State, seq uint64, want string) {
	t.Helper()
	got, q := "", HistoryQuery{Limit: 1}
	for range 20 {
		lines, earlier, err := s.History(must(s.RecordBySeq(seq))(t), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range lines {
			text := fmt.Sprint(l.Event.GetKind(), " ", (l.Event.GetAtMillis()-started)/day)
			if l.Passes.Count > 0 {
				text += fmt.Sprintf("-%d x%d", (l.Passes.LastMillis-started)/day, l.Passes.Count)
			}
			if strings.HasPrefix(text, "AUDIT") {
				got = text + "; " + got
			}
		}
		if q.Before = earlier; earlier == "" {
			break
		}
	}
	if got = strings.TrimSuffix(got, "; "); got != want {
		t.Errorf("audits of record %d = %q; want %q", seq, got, want)
	}
}

func TestHistoryHasTheChecksThatCoveredARecord(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("old", 3, 1)))...)
	for i, kind := range []life.Event{life.Audited, life.AuditFailed, life.Audited, life.Audited} { // as releases stored them
		e := aboutAll(auditedRepository, 1, testEvent(kind, i))
		e.AtMillis = started + int64(i+1)*day
		l.done(cmd(e.GetAtMillis(), e))
	}
	l.done(testAudit(started+5*day, 1))
	l.apply(testDisposal(l.s, started+6*day, "old")...) // destroys record 0, and moves record 1 to manifest 2
	late := l.s.Size()
	l.done(testAudit(started+7*day, 3), cmd(started+8*day, testSubmission("late", 1, 4)))
	l.done(testAudit(started+9*day, 3), testAudit(started+10*day, 4), testAudit(started+400*day, 4)) // the first of a holder that lags

	stranger, future := testAudit(started+401*day, 4), testAudit(started+900*day, 4)
	stranger.GetPutPasses().Centre, future.AtMillis = wenzhou, started
	for i, r := range l.apply(testAudit(started+400*day, 4), testAudit(started+401*day, 5), stranger, future) {
		if !r.Existing {
			t.Errorf("pass %d = %+v; want it not counted", i, r)
		}
	}
	wantAudits(t, l.s, 0, "AUDITED 1-5 x3; AUDIT_FAILED 2; AUDITED 3")
	wantAudits(t, l.s, 1, "AUDITED 1-400 x7; AUDIT_FAILED 2; AUDITED 3")
	wantAudits(t, l.s, late, "AUDITED 10-400 x2")
}

func TestPassesOfAPeriod(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s", 1, 1)))...)
	midnight := startOfDay(started)
	for _, n := range []int64{1, 2, 12, 13} {
		l.done(testAudit(midnight+n*day+5, 1))
	}
	for _, tt := range []struct{ from, until, want int64 }{{0, 14, 4}, {2, 13, 2}, {3, 12, 0}, {13, 20, 1}, {14, 20, 0}} {
		got := must(l.s.RepositoryPasses(auditedRepository, life.Audited, midnight+tt.from*day, midnight+tt.until*day))(t)
		if int64(got.Count) != tt.want {
			t.Errorf("passes from day %d until %d = %d; want %d", tt.from, tt.until, got.Count, tt.want)
		}
	}
}

func TestLogbookHeadsArePublishedTogether(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.apply(testAudit(started, 0)) // raises the level
	for i, tt := range []struct {
		day            int64
		code           string
		serial, leaves uint64
	}{{0, shangcheng, 2, 0}, {0, wenzhou, 3, 0}, {1, shangcheng, 2, 2}, {1, wenzhou, 3, 0}, {2, shangcheng, 2, 2}, {3, shangcheng, 2, 1}} {
		size := l.s.Size()
		l.done(cmd(started+tt.day*day, testLogbook(tt.code, tt.serial, uint64(i+1))))
		if got := l.s.Size() - size; got != tt.leaves {
			t.Errorf("head %d adds %d leaves; want %d", i, got, tt.leaves)
		}
	}
}
