package doctor

import (
	"strings"
	"testing"

	"dengbei/node/nodepb"
)

func TestJobFindings(t *testing.T) {
	const earlier, later = 1_790_000_000_000, 1_790_000_060_000
	for _, tt := range []struct {
		name    string
		give    *nodepb.JobStatus
		verdict Verdict
		text    string
	}{
		{"not due yet", &nodepb.JobStatus{}, Good, "no run was due yet"},
		{"first run under way", &nodepb.JobStatus{Running: true}, Good, "running"},
		{"succeeds", &nodepb.JobStatus{LastSuccessMillis: later}, Good, "last success " + localTime(later)},
		{"succeeds again", &nodepb.JobStatus{LastSuccessMillis: later, LastErrorMillis: earlier, LastError: "SECRET"}, Good,
			"last success " + localTime(later) + ", last error " + localTime(earlier)},
		{"fails now", &nodepb.JobStatus{LastSuccessMillis: earlier, LastErrorMillis: later, LastError: "SECRET"}, Look,
			"last success " + localTime(earlier) + ", last error " + localTime(later)},
		{"failed before it stopped leading", &nodepb.JobStatus{Skipped: true, LastSuccessMillis: earlier, LastErrorMillis: later}, Good,
			"last success " + localTime(earlier) + ", last error " + localTime(later)},
		{"has only failed", &nodepb.JobStatus{Running: true, LastErrorMillis: later, LastError: "SECRET"}, Look,
			"no run has succeeded yet, last error " + localTime(later)},
	} {
		tt.give.Name = "scrub"
		e := &examination{}
		e.jobs([]*nodepb.JobStatus{tt.give})
		got := e.findings[0]
		if got.Verdict != tt.verdict || got.Text != "scrub: "+tt.text || got.Detail != tt.give.GetLastError() || strings.Contains(got.Advice, "SECRET") {
			t.Errorf("%s: %+v; want %s, %q, and the error only as the detail", tt.name, got, tt.verdict, tt.text)
		}
	}
	e := &examination{}
	if e.jobs(nil); len(e.findings) != 1 || e.findings[0].Verdict != Unknown {
		t.Errorf("a node that reports no jobs: %+v; want that it is not checked", e.findings)
	}
}
