package drill

import (
	"fmt"
	"slices"
	"testing"
)

func TestLongReportIsSummarised(t *testing.T) {
	kept := []Trial{{Repository: "a", Holder: "0", Result: Failed, Cause: Absent}, {Repository: "b", Holder: "0", Result: Back, Records: 1, Findings: 1}}
	r := &Report{Kind: Copies, By: System, Trials: slices.Clone(kept)}
	for i := range 300 {
		r.Trials = append(r.Trials, Trial{Repository: fmt.Sprint(i / 2), Holder: fmt.Sprint(i % 2), Result: Back, Records: 1, Files: 2})
	}
	want := append(kept, Trial{Holder: "0", Result: Back, Records: 150, Files: 300}, Trial{Holder: "1", Result: Back, Records: 150, Files: 300})
	if got := r.Summarised(); !slices.Equal(got.Trials, want) || got.Count(Back) != 301 {
		t.Errorf("trials = %v, %d back; want %v, 301", got.Trials, got.Count(Back), want)
	}
}
