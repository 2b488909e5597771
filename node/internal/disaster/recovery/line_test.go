package recovery

import (
	"testing"

	"dengbei/registry/papers/drill"
	"dengbei/registry/papers/plan"
)

func TestOnlyLongTrialsMeasureTheLine(t *testing.T) {
	copies := []plan.Copy{{Repository: "scans", SizeBytes: 900e6}, {Repository: "texts", SizeBytes: 100e6}}
	short := drill.Trial{Repository: "scans", Result: drill.Back, SizeBytes: 5e6, Millis: 900}
	failed := drill.Trial{Repository: "scans", Result: drill.Failed, SizeBytes: 1e6, Millis: 600_000}
	if line := lineOf(&drill.Report{Trials: []drill.Trial{short, failed}}, copies); line != nil {
		t.Errorf("a short trial and a failed one give %+v", line)
	}

	scans := drill.Trial{Repository: "scans", Result: drill.Back, SizeBytes: 300e6, Millis: 300_000}
	compressed := drill.Trial{Repository: "texts", Result: drill.Back, SizeBytes: 800e6, Millis: 100_000}
	if line := lineOf(&drill.Report{Trials: []drill.Trial{short, failed, scans, compressed}}, copies); line == nil || line.BytesPerSecond != 1e6 {
		t.Errorf("400 MB in 400 s give %+v", line)
	}
}
