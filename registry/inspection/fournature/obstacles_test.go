package fournature

import (
	"slices"
	"strconv"
	"testing"
)

func TestWarningsHideNoFailure(t *testing.T) {
	i := ItemResult{ID: "1-8", Result: Pass}
	for range MaxFindings + 5 {
		i.find("element_twice", Warn, 0, "a", nil)
	}
	i.find("code_registered", Fail, 0, "b", map[string]string{"value": "A", "number": "1"})
	r := Report{Items: []ItemResult{i}}
	if got := r.Obstacles(Scheme{}); len(got) != 1 || got[0].Path != "b" || got[0].Message.Zh == "" || len(i.Findings) != MaxFindings || i.Omitted != 6 {
		t.Errorf("obstacles %v among %d findings and %d omitted; want the failure in place of a warning", got, len(i.Findings), i.Omitted)
	}
}

func TestObstaclesAreClearedAllOrNone(t *testing.T) {
	open := func(code, path string) Finding { return Finding{Code: code, Result: Open, Path: path} }
	r := Report{Items: []ItemResult{
		{ID: "1-1b", Result: Warn, Findings: []Finding{{Code: "signature_partial", Result: Warn, Path: "signed"}}},
		{ID: "3-4", Result: Open, Findings: []Finding{open("not_examined", "odd")}},
		{ID: "3-8", Result: Open, Blocking: true, Findings: []Finding{open(unsearched.code, "odd"), open("archive_unread", "packed")}},
		{ID: "X-2", Result: Open, Blocking: true, Findings: []Finding{open("secrecy_mark_scan", "one"), open("secrecy_mark_scan", "two"), open("pages_read", "")}},
	}, Overall: Pending}
	var paths []string
	answers := map[string]Confirmation{}
	for n, q := range r.Obstacles(Scheme{}) {
		if r.Clear(Scheme{}, answers) || r.Overall != Pending {
			t.Fatalf("cleared by %d answers", n)
		}
		paths, answers[q.ID] = append(paths, q.Path), Confirmation{Result: Pass, Officer: "officer", Reason: strconv.Itoa(n)}
	}
	if want := []string{"signed", "packed", "one", "two"}; !slices.Equal(paths, want) {
		t.Fatalf("obstacles in %q; want %q", paths, want)
	}
	if !r.Clear(Scheme{}, answers) || r.Overall != Open || r.Secret() || !slices.Equal(r.OpenItems(), []string{"3-4", "X-2"}) {
		t.Errorf("after all answers %s with %v open; want only what nobody was asked about", r.Overall, r.OpenItems())
	}
	if q := r.Questions(); q[0].Answer.Reason != "2" || q[1].Answer.Reason != "3" {
		t.Errorf("questions %v; want each with its own answer", q)
	}
}

func TestAnItemWithoutFindingsIsAnObstacleOfTheWhole(t *testing.T) {
	for _, i := range []ItemResult{
		{ID: "4-7", Result: Open, Blocking: true, Code: string(needPerson)},
		{ID: "4-2", Result: Open, Blocking: true, Omitted: 1, Findings: []Finding{{Code: "scan_failed", Result: Open, Path: "a"}}},
	} {
		r := Report{Items: []ItemResult{i}}
		if got := r.Obstacles(Scheme{}); len(got) != len(i.Findings)+1 || got[len(got)-1].Record != -1 {
			t.Errorf("%s has the obstacles %v; want one more than it lists", i.ID, got)
		}
	}
}

func TestADamagedFileIsAnObstacle(t *testing.T) {
	r := Report{Items: []ItemResult{{ID: "3-4", Result: Open, Findings: []Finding{
		{Code: "not_examined", Result: Open, Path: "odd"}, {Code: "structure_damaged", Result: Warn, Path: "cut"},
	}}}}
	if all := r.Obstacles(Scheme{}); len(all) != 1 || all[0].Path != "cut" {
		t.Errorf("obstacles %v; want the damaged file alone", all)
	}
}
