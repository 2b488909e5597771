package integration

import (
	"testing"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// What is wrong at home accuses no other centre.
func TestDrillThatDidNotTakePlace(t *testing.T) {
	t.Parallel()
	o, _, _ := servicetest.NewScrubbed(t, "one")
	rec := &registrypb.Record{Number: "330000-2026-000001-1", Repository: fixture.Owned, Content: &registrypb.NewRecord{Sealed: []byte("to a key that is not here")}}
	copied := &registrypb.Receipt{Repository: fixture.Owned, Holder: "330100", HolderSerial: 2, ManifestSequence: 1}
	report := &drill.Report{Whole: true, Trials: []drill.Trial{}}
	one := func(yield func(*registrypb.Record, error) bool) { yield(rec, nil) }
	trial := drill.Trial{Repository: fixture.Owned}
	err := o.Recovery.DrillWith(t.Context(), copied, one, &trial, true)
	if err != nil || trial.Result != drill.NotRun || trial.Cause != drill.Silent || len(o.IncidentTexts()) > 0 {
		t.Errorf("the holder is accused: %+v, %v, %q", trial, err, o.IncidentTexts())
	}
	if recovery.EnterTrial(report, trial); report.Result() != drill.NotRun {
		t.Errorf("the drill comes to %s; want that it was not run", report.Result())
	}
}
