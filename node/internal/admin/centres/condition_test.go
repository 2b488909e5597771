package centres

import (
	"testing"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

func TestCentreWithLostRecordsIsUnrecoverable(t *testing.T) {
	for code, want := range map[*message.Message]string{
		message.New("recoverable.lost_records"):          Unrecoverable,
		message.New("recoverable.quarantined", "n", "1"): "",
	} {
		o := observation{
			Registered: &nodepb.LowerCentre{Repositories: 1},
			Answer:     &nodepb.AlarmCount{Recoverability: &nodepb.Recoverability{State: "partial", Problems: []*nodepb.RecoveryNote{noteOf(code, nil)}}},
		}
		if got := o.reportedFault(); got != want {
			t.Errorf("%s: the fault is %q; want %q", code, got, want)
		}
	}
}
