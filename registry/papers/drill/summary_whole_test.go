package drill_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/papers/drill"
)

// longDrill has some copies of each repository, at holders drawn from a number of them. A share of the copies does not come back.
func longDrill(random *rand.Rand, repositories, copies, holders int, faulty float64) *drill.Report {
	faults := []drill.Trial{
		{Result: drill.Failed, Cause: drill.Absent}, {Result: drill.Failed, Cause: drill.Differs},
		{Result: drill.NotRun, Cause: drill.Silent}, {Result: drill.NotRun, Cause: drill.NoneHit},
	}
	r := example()
	r.By, r.Whole, r.Trials = "wang@330102", true, nil
	for i := range repositories {
		for _, holder := range random.Perm(holders)[:1+random.IntN(copies)] {
			t := drill.Trial{Result: drill.Back, Records: 1, Files: 9, SizeBytes: 1000}
			if random.Float64() < faulty {
				t = faults[random.IntN(len(faults))]
				t.Detail = strings.Repeat("<", drill.MaxDetail) // six bytes each in JSON
			}
			t.Repository, t.Holder, t.Millis = fmt.Sprint("330102-standard-", i), fmt.Sprint(330000+holder, "-1"), random.Int64N(5000)
			r.Trials = append(r.Trials, t)
		}
	}
	return r
}

// figures are what a summary must not change.
func figures(r *drill.Report) string {
	var files uint64
	for _, t := range r.Trials {
		files += t.Files
	}
	all, back, ok := r.RTO()
	return fmt.Sprint(r.Result(), r.Count(drill.Back), r.Count(drill.Failed), r.Count(drill.NotRun), files, all, back, ok)
}

func TestAnyDrillFitsInAReportAndKeepsItsFigures(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, shape := range [][3]int{{150, 3, 3}, {150, 4, 40}, {3, 250, 250}, {90, 1, 1}} {
		for _, faulty := range []float64{0, 0.01, 0.6, 1} {
			for _, whole := range []bool{true, false} {
				r := longDrill(random, shape[0], shape[1], shape[2], faulty)
				r.Whole = whole
				raw, policy := signed(t, r.Summarised())
				got, err := drill.Verify(raw, policy)
				if err != nil || figures(got) != figures(r) {
					t.Fatalf("shape %v, faulty %v, whole %t: %s, %v; want %s", shape, faulty, whole, figures(got), err, figures(r))
				}
			}
		}
	}
}

func TestALongWholeDrillNamesItsFailure(t *testing.T) {
	r := longDrill(rand.New(rand.NewPCG(1, 2)), 300, 1, 1, 0)
	failed := drill.Trial{Repository: "330102-standard-299", Holder: "330200-3", Result: drill.Failed, Cause: drill.Absent}
	r.Trials = append(r.Trials, failed)
	short := r.Summarised()
	if len(short.Trials) != 3 || !slices.Contains(short.Trials, failed) {
		t.Fatalf("trials %v; want the two of the repository with the failure, and one sum", short.Trials)
	}

	for lang, want := range map[string]string{"en": "Summary of repository group 1, copies: 299", "zh-CN": "第 1 组备份库汇总：299 个副本"} {
		var page strings.Builder
		if err := drill.Render(&page, nil, short, "", lang); err != nil || !strings.Contains(page.String(), want) {
			t.Errorf("page in %s: %v; want it to say %q", lang, err, want)
		}
	}
}

func TestADrillOfManyKeysFitsInAReport(t *testing.T) {
	r := keysExample()
	r.Trials = slices.Repeat(r.Trials, 150)
	raw, policy := signed(t, r.Summarised())
	if got, err := drill.Verify(raw, policy); err != nil || got.Count(drill.Back) != 300 {
		t.Errorf("Verify = %v, %v; want 300 keys", got, err)
	}
}
