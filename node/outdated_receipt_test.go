package node

import (
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/status/alarm"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

func TestDrillBlamesNoHolderForAnOrderThatCameMeanwhile(t *testing.T) {
	t.Parallel()
	for _, former := range []bool{false, true} {
		w := newPair(t)
		if former {
			w.endAgreement(t, w.holder)
		}
		copies, err := w.ledger.State().OffsiteCopies(w.rec)
		fixture.Must(t, err)

		var trial drill.Trial
		afterPurge := func(yield func(*registrypb.Record, error) bool) {
			byPurge(t, w.orderNetwork, w.another)
			yield(w.rec, nil)
		}
		fixture.Must(t, w.services.Recovery.DrillWith(t.Context(), copies[0], afterPurge, &trial, true))

		if trial.Result != drill.NotRun {
			t.Errorf("former holder %t: the trial is %+v; want it not run", former, trial)
		}
		for _, a := range w.alarms.Incidents() {
			if a.Kind == alarm.Holder {
				t.Errorf("former holder %t: %s", former, a.Text)
			}
		}
	}
}
