package main

import (
	"testing"

	"dengbei/deploy/bench/report"
)

// The run fails unless the first record's history is whole, after more audits than a page has lines.
func TestQuietYearAddsLittle(t *testing.T) {
	f := &flags{centres: 10, years: 2, records: 100, repositories: 50, heads: 1}
	got := map[string]float64{}
	if err := measure(t.Context(), f, t.TempDir(), func(r report.Row) { got[r.Name] = r.Ours }); err != nil {
		t.Fatal(err)
	}
	// Of the 20 MB for 100 centres, 2 are for checkpoints and time-stamps, however few centres there are.
	const budget = 2 + 18.0/10
	if now, former := got["quiet year: state"], got["quiet year of release 0.3, from 30 days: state"]; now > budget || former < 3*budget {
		t.Errorf("a quiet year adds %.2f MB, and %.2f MB with events; want at most %.1f, and far more", now, former, budget)
	}
}
