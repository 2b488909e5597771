package node

import (
	"os"
	"testing"
	"time"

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

// The holder has deleted the files, and has not confirmed that yet.
func TestAuditBlamesNoFormerHolderThatIsDeleting(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	w.endAgreement(t, w.holder)
	w.holders = nil
	for _, name := range w.orderOnly(t, w.another) {
		fixture.Must(t, os.Remove(w.holder.pathOf(t, fixture.Owned, name)))
	}

	fixture.Must(t, w.services.Offsite.AuditRound(t.Context(), time.Now(), []byte("seed")))
	if w.hasAlarm(alarm.Holder) {
		t.Errorf("the alarms are %q", fixture.AlarmTexts(&w.alarms))
	}
}
