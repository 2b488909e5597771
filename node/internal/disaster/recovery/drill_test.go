package recovery

import (
	"errors"
	"syscall"
	"testing"

	"dengbei/chunkstore"
	"dengbei/replication"
)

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
			if got := (&thereFiles{failed: tt.failed}).accuses(errors.Join(tt.err)); got != tt.want { // as BagCheck.run joins them
				t.Errorf("accuses = %t; want %t", got, tt.want)
			}
		})
	}
}
