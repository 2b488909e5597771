package node

import (
	"errors"
	"syscall"
	"testing"

	"dengbei/chunkstore"
	"dengbei/registry/drill"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

// What is wrong at home accuses no other centre.
func TestDrillThatDidNotTakePlace(t *testing.T) {
	o, _, _ := newScrubbed(t, "one")
	rec := &registrypb.Record{Number: "330000-2026-000001-1", Repository: owned, Content: &registrypb.NewRecord{Sealed: []byte("to a key that is not here")}}
	copied := &registrypb.Receipt{Repository: owned, Holder: "330100", HolderSerial: 2, ManifestSequence: 1}
	report := &drill.Report{Whole: true, Trials: []drill.Trial{}}
	one := func(yield func(*registrypb.Record, error) bool) { yield(rec, nil) }
	trial := drill.Trial{Repository: owned}
	err := o.drillWith(t.Context(), copied, one, &trial)
	if err != nil || trial.Result != drill.NotRun || trial.Cause != drill.Silent || len(o.incidentTexts()) > 0 {
		t.Errorf("the holder is accused: %+v, %v, %q", trial, err, o.incidentTexts())
	}
	if enter(report, trial); report.Result() != drill.NotRun {
		t.Errorf("the drill comes to %s; want that it was not run", report.Result())
	}
}

// An accusation stays in the registry for good.
func TestWhatADrillAccusesAHolderOf(t *testing.T) {
	lacking := &replication.IncompleteError{Absent: []string{"data/x"}}
	silent := &replication.IncompleteError{Unanswered: []string{"330100-2"}}
	for _, tt := range []struct {
		name        string
		failed, err error
		want        bool
	}{
		{"all is as certified", nil, nil, false},
		{"other bytes than certified", nil, errors.New("content differs"), true},
		{"a file that the holder lacks", lacking, lacking, true},
		{"a holder that stopped answering", silent, silent, false},
		{"no file descriptors left here", nil, syscall.EMFILE, false},
		{"a full disk here", nil, chunkstore.ErrFull, false},
		{"a disk here that cannot be read", nil, syscall.EIO, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := (&thereFiles{failed: tt.failed}).accuses(errors.Join(tt.err)); got != tt.want { // as bagCheck.run joins them
				t.Errorf("accuses = %t; want %t", got, tt.want)
			}
		})
	}
}
